package dev.plinth.keyspaces.routing;

import static dev.plinth.keyspaces.catalog.Keyspace.State.ACTIVE;
import static dev.plinth.keyspaces.catalog.Keyspace.State.CREATING;
import static dev.plinth.keyspaces.catalog.Keyspace.State.DELETED;
import static dev.plinth.keyspaces.routing.FakeKeyspaces.address;
import static dev.plinth.keyspaces.routing.FakeKeyspaces.keyspace;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RoutingRulesTest {
    private static final RoutingRules ALL =
            rules(
                    address(0, "lb.test", "root both"),
                    address(0, "old.test", "former"),
                    keyspace("open", 1, ACTIVE, address(11, "open.test", "")),
                    keyspace("shop", 2, DELETED, address(12, "shop.test", "shop earlier")),
                    keyspace("shop", 3, CREATING, address(12, "shop.test", "shop both")),
                    keyspace("shop", 4, ACTIVE, address(12, "shop.test", "shop both")),
                    keyspace("bank", 5, ACTIVE, address(0, "", "bank")),
                    keyspace("bank-events", 6, ACTIVE, address(13, "", "bank twice")),
                    keyspace("logs", 7, ACTIVE, address(14, "", "twice lost")),
                    keyspace("gone", 8, DELETED, address(15, "gone.test", "")),
                    keyspace("lost", 9, DELETED, address(0, "", "lost")));

    private static RoutingRules rules(Address main, Address retired, Keyspace... keyspaces) {
        return new RoutingRules(
                new Catalog(List.of(keyspaces), main, Set.of(), retired),
                List.of("https://M1.test:2379", "unixs:///run/own.sock", "no URL"));
    }

    private static String chosen(
            RoutingRules rules, int port, String serverName, String clientName) {
        return switch (rules.choose(new ClientInfo(port, serverName, clientName, false))) {
            case RoutingDecision.Main _ -> "main";
            case RoutingDecision.ToKeyspace(Keyspace keyspace) ->
                    keyspace.name() + " " + keyspace.clusterId();
            case RoutingDecision.Refused(Refusal why) -> why.label();
        };
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    # port | server name | client name | result
                    11 | ''         | ''       | open 1
                    11 | shop.test  | stranger | open 1
                    11 | ''         | root     | open 1
                    11 | ''         | both     | open 1
                    11 | ''         | former   | not-entitled
                    11 | ''         | shop     | not-entitled
                    11 | ''         | lost     | not-entitled
                    12 | open.test  | shop     | shop 4
                    12 | ''         | root     | not-entitled
                    12 | ''         | earlier  | not-entitled
                    12 | ''         | ''       | not-entitled
                    12 | ''         | Shop     | not-entitled
                    13 | ''         | bank     | bank-events 6
                    99 | ''         | root     | unknown-name
                    0  | shop.test  | shop     | shop 4
                    0  | SHOP.Test. | shop     | shop 4
                    0  | shop.test  | both     | shop 4
                    0  | shop.test  | bank     | not-entitled
                    0  | open.test  | shop     | not-entitled
                    0  | open.test  | stranger | open 1
                    0  | gone.test  | root     | gone 8
                    0  | old.test   | root     | unknown-name
                    0  | shop.test..| shop     | unknown-name
                    0  | .          | root     | unknown-name
                    0  | typo.test  | root     | unknown-name
                    0  | typo.test  | shop     | unknown-name
                    0  | ''         | root     | main
                    0  | 10.0.0.1   | root     | main
                    0  | localhost  | root     | main
                    0  | m1.test.   | root     | main
                    0  | own.sock   | root     | main
                    0  | lb.test    | root     | main
                    0  | ''         | both     | main
                    0  | ''         | shop     | shop 4
                    0  | lb.test    | shop     | shop 4
                    0  | ''         | bank     | bank 5
                    0  | ''         | lost     | lost 9
                    0  | ''         | twice    | ambiguous
                    0  | ''         | former   | not-entitled
                    0  | ''         | stranger | not-listed-for-main
                    0  | ''         | ''       | not-listed-for-main
                    """)
    void choosesByPortThenServerNameThenCertificate(
            int port, String serverName, String clientName, String result) {
        assertThat(chosen(ALL, port, serverName, clientName)).isEqualTo(result);
    }

    @Test
    void namesCountOnlyOnceAKeyspaceHasHadOne() {
        Keyspace events = keyspace("events", 1, ACTIVE, address(11, "", ""));
        assertThat(chosen(rules(Address.NONE, Address.NONE, events), 0, "any.test", "anybody"))
                .isEqualTo("main");
        RoutingRules afterwards = rules(Address.NONE, address(0, "old.test", "former"));
        assertThat(chosen(afterwards, 0, "any.test", "")).isEqualTo("unknown-name");
        assertThat(chosen(afterwards, 0, "", "former")).isEqualTo("not-entitled");
        assertThat(chosen(afterwards, 0, "", "anybody")).isEqualTo("main");
    }

    @Test
    void plainUnixSocketIsTheWayBackIn() {
        assertThat(ALL.choose(new ClientInfo(0, "", "", true))).isEqualTo(RoutingDecision.MAIN);
    }

    @Test
    void deletedKeyspaceFreesItsPort() {
        assertThat(ALL.ports()).containsExactlyInAnyOrder(11, 12, 13, 14);
    }

    @Test
    void refusalDoesNotTellWhetherANameExists() {
        ClientInfo clientInfo = new ClientInfo(0, "shop.test", "bank", false);
        assertThat(Refusal.NOT_ENTITLED.status(clientInfo))
                .hasToString(Refusal.UNKNOWN_NAME.status(clientInfo).toString());
    }
}
