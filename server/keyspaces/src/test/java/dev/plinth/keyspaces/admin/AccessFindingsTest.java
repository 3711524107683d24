package dev.plinth.keyspaces.admin;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.AccessPolicy.Decision;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.diagnostics.Diagnosis;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class AccessFindingsTest {
    private static Address clients(int port, String... names) {
        return new Address(port, List.of(), List.of(names));
    }

    private static Catalog with(Address address) {
        return Catalog.EMPTY.with(
                new Keyspace("shop", 7, Keyspace.State.ACTIVE, address, 0, 1, Map.of(), 0));
    }

    private static List<String> texts(Catalog catalog, String... olderMembers) {
        return new AccessFindings(catalog, List.of(olderMembers), true)
                .all().stream().map(Diagnosis::text).toList();
    }

    @Test
    void mainStoreThatAnEarlierReleaseHasOpenedStaysOpen_andIsNamedUntilTheOperatorDecides() {
        Catalog opened = new Catalog(List.of(), clients(0, "admin"), Set.of(), clients(0, "shop"));
        assertThat(opened.access().mainAdmitsOnlyListed()).isFalse();
        assertThat(texts(opened)).singleElement().asString().endsWith("although it lists admin");
        assertThat(texts(opened.with(AccessPolicy.NONE.after(Decision.ADMIT_LISTED)))).isEmpty();
        assertThat(texts(opened.with(AccessPolicy.NONE.after(Decision.ADMIT_ALL)))).isEmpty();
        assertThat(texts(Catalog.EMPTY)).isEmpty();
    }

    @Test
    void keyspaceWithoutClientNamesIsNamedIfClientsHaveCertificates() {
        assertThat(texts(with(clients(1)))).singleElement().asString().endsWith(": shop");
        assertThat(new AccessFindings(with(clients(1)), List.of(), false).all()).isEmpty();
    }

    @Test
    void olderMembersAreNamedUntilTheyAreRefused() {
        Catalog named = with(clients(1, "shop"));
        assertThat(texts(named, "m3 is an etcd"))
                .singleElement()
                .asString()
                .endsWith("m3 is an etcd");
        assertThat(texts(named.with(AccessPolicy.NONE.after(Decision.ALLOW_OLDER_MEMBERS))))
                .hasSize(1);
        assertThat(texts(named.with(AccessPolicy.NONE.after(Decision.REFUSE_OLDER_MEMBERS))))
                .isEmpty();
    }
}
