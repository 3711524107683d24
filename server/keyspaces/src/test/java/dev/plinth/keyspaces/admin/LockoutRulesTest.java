package dev.plinth.keyspaces.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.entrance.Choice;
import dev.plinth.keyspaces.entrance.Rules;
import dev.plinth.keyspaces.entrance.Visitor;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.state.result.RefusedException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LockoutRulesTest {
    private static final Keyspace SHOP =
            new Keyspace(
                    "shop",
                    7,
                    Keyspace.State.ACTIVE,
                    new Address(0, List.of("shop.example"), List.of("shop")),
                    0,
                    1,
                    Map.of(),
                    0);

    /** The caller connects to {@code db.example}, and the others without a server name. */
    private static LockoutRules rules(Catalog now, String caller, String... others) {
        List<Doors.Names> connected =
                Stream.concat(
                                Stream.of(new Doors.Names("db.example", caller)),
                                Stream.of(others).map(name -> new Doors.Names("", name)))
                        .toList();
        Doors doors =
                (Doors)
                        Proxy.newProxyInstance(
                                Doors.class.getClassLoader(),
                                new Class<?>[] {Doors.class},
                                (_, _, arguments) -> lockedOut(connected, (Catalog) arguments[0]));
        return new LockoutRules(
                now,
                Set.of("", "localhost"),
                doors,
                new Origin("127.0.0.1", 1, caller),
                List.of("db.example"));
    }

    private static List<Doors.Names> lockedOut(List<Doors.Names> connected, Catalog next) {
        Rules rules = new Rules(next, List.of());
        return connected.stream()
                .filter(names ->
                        !rules.choose(new Visitor(0, names.serverName(), names.clientName(), false))
                                .equals(Choice.MAIN))
                .toList();
    }

    @Test
    void theFirstNamesBringThoseOfTheCallerAlong() throws RefusedException {
        MainAccess access = rules(Catalog.EMPTY, "admin").ofKeyspace(SHOP);
        assertThat(access.added())
                .isEqualTo(new Address(0, List.of("db.example"), List.of("admin")));
        assertThat(access.shutOut()).isEmpty();
        assertThat(access.narrows()).isTrue();
    }

    @Test
    void theRemedyQuotesTheNamesOfOtherClients() throws RefusedException {
        assertThat(rules(Catalog.EMPTY, "admin", "kube", "a b; c's").ofKeyspace(SHOP).complaint())
                .contains(
                        "--add-client-name admin --add-client-name 'a b; c'\\''s' --add-client-name kube\n");
    }

    @Test
    void theCallerIsNeverLockedOut() {
        assertThatThrownBy(() -> rules(Catalog.EMPTY, "shop").ofKeyspace(SHOP))
                .hasMessageContainingAll("lock you out", "belongs to a keyspace");
        assertThatThrownBy(() -> rules(Catalog.EMPTY, "").ofKeyspace(SHOP))
                .hasMessageContainingAll("lock you out", "--cert");
        Catalog strict =
                new Catalog(
                        List.of(SHOP),
                        new Address(0, List.of("db.example"), List.of("admin")),
                        Set.of());
        assertThatThrownBy(() ->
                        rules(strict, "admin")
                                .ofMain(new Address(0, List.of("db.example"), List.of("other"))))
                .hasMessageContainingAll("lock you out", "--add-client-name admin");
    }
}
