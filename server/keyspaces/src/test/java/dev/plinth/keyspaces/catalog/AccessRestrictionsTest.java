package dev.plinth.keyspaces.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class AccessRestrictionsTest {
    private static Address clients(String... names) {
        return new Address(0, List.of(), List.of(names));
    }

    private static Address servers(String... names) {
        return new Address(0, List.of(names), List.of());
    }

    private static Catalog with(Catalog catalog, int id, Address address) {
        return catalog.with(
                new Keyspace("k" + id, id, Keyspace.State.ACTIVE, address, 0, 1, Map.of(), 0));
    }

    @Test
    void openMainStoreGetsTheLaterList_andLaterTenantsAreRetired() {
        Catalog restored = with(Catalog.EMPTY, 1, new Address(2479, List.of(), List.of()));
        Catalog later = with(restored, 2, clients("shop")).withMainAddress(clients("admin"));

        assertThat(AccessRestrictions.of(restored, later, List.of("ops")))
                .isEqualTo(new AccessRestrictions(true, clients("admin", "ops"), clients("shop")));
    }

    @Test
    void closedMainStoreKeepsItsList_andRestoredTenantsTheirNames() {
        Catalog restored = with(Catalog.EMPTY, 1, clients("blog")).withMainAddress(clients("old"));
        Catalog later = with(restored, 2, clients("shop")).withMainAddress(clients("new"));

        assertThat(AccessRestrictions.of(restored, later, List.of()))
                .isEqualTo(new AccessRestrictions(false, clients("old"), clients("shop")));
    }

    @Test
    void retiredServerNameDoesNotShutOutTheMainStoresOwn() {
        Catalog later = with(Catalog.EMPTY, 1, servers("shop.db")).withMainAddress(servers("db"));

        assertThat(AccessRestrictions.of(Catalog.EMPTY, later, List.of()))
                .isEqualTo(new AccessRestrictions(false, servers("db"), servers("shop.db")));
    }

    @Test
    void keyspacesWithOnlyPortsCloseNothing_butTheOperatorCan() {
        Catalog later = with(Catalog.EMPTY, 1, new Address(2479, List.of(), List.of()));

        assertThat(AccessRestrictions.of(Catalog.EMPTY, later, List.of()))
                .matches(access -> access.changeNothingIn(Catalog.EMPTY));
        assertThat(AccessRestrictions.of(Catalog.EMPTY, later, List.of("ops")))
                .isEqualTo(new AccessRestrictions(true, clients("ops"), Address.NONE));
    }
}
