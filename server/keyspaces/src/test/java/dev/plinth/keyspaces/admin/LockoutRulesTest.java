package dev.plinth.keyspaces.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.routing.ClientInfo;
import dev.plinth.keyspaces.routing.RoutingDecision;
import dev.plinth.keyspaces.routing.RoutingRules;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.state.result.RefusedException;
import io.netty.channel.unix.DomainSocketAddress;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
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
        List<ClientListeners.Names> connected =
                Stream.concat(
                                Stream.of(new ClientListeners.Names("db.example", caller)),
                                Stream.of(others).map(name -> new ClientListeners.Names("", name)))
                        .toList();
        ClientListeners listeners =
                (ClientListeners)
                        Proxy.newProxyInstance(
                                ClientListeners.class.getClassLoader(),
                                new Class<?>[] {ClientListeners.class},
                                (_, _, arguments) -> lockedOut(connected, (Catalog) arguments[0]));
        return new LockoutRules(
                now,
                Set.of("", "localhost"),
                listeners,
                new Origin("127.0.0.1", 1, caller),
                List.of("db.example"));
    }

    private static List<ClientListeners.Names> lockedOut(
            List<ClientListeners.Names> connected, Catalog next) {
        RoutingRules rules = new RoutingRules(next, List.of());
        return connected.stream()
                .filter(names ->
                        !rules.choose(
                                        new ClientInfo(
                                                0, names.serverName(), names.clientName(), false))
                                .equals(RoutingDecision.MAIN))
                .toList();
    }

    @Test
    void theFirstNamesBringThoseOfTheCallerAlong() throws RefusedException {
        MainAccess access = rules(Catalog.EMPTY, "admin").assessKeyspaceChange(SHOP);
        assertThat(access.added())
                .isEqualTo(new Address(0, List.of("db.example"), List.of("admin")));
        assertThat(access.shutOut()).isEmpty();
        assertThat(access.narrows()).isTrue();
    }

    @Test
    void theRemedyQuotesTheNamesOfOtherClients() throws RefusedException {
        assertThat(
                        rules(Catalog.EMPTY, "admin", "kube", "a b; c's")
                                .assessKeyspaceChange(SHOP)
                                .refusalText())
                .contains(
                        "--add-client-name admin --add-client-name 'a b; c'\\''s' --add-client-name kube\n");
    }

    /** Adds the names that a message tells the operator to add. */
    private static Catalog following(String message, Catalog catalog) {
        Address names = new Address(0, named("server", message), named("client", message));
        assertThat(names).as(message).isNotEqualTo(Address.NONE);
        return catalog.withMainAddress(MainAccess.union(catalog.mainAddress(), names));
    }

    private static List<String> named(String kind, String message) {
        return Pattern.compile("--add-" + kind + "-name (\\S+)")
                .matcher(message)
                .results()
                .map(match -> match.group(1))
                .toList();
    }

    private static String refusal(ThrowingCallable change) {
        return String.valueOf(catchThrowableOfType(RefusedException.class, change).getMessage());
    }

    @Test
    void listingTheNamesOfTheComplaintKeepsAllClientsIn() throws RefusedException {
        String complaint =
                rules(Catalog.EMPTY, "admin", "kube").assessKeyspaceChange(SHOP).refusalText();
        Catalog listed = following(complaint, Catalog.EMPTY);
        assertThat(rules(Catalog.EMPTY, "admin", "kube").assessMainStoreChange(listed).shutOut())
                .isEmpty();
        assertThat(rules(listed, "admin", "kube").assessKeyspaceChange(SHOP).shutOut()).isEmpty();
    }

    @Test
    void aTenantThatCallsCanBeGivenBothStores_orUseAnotherCertificate() throws RefusedException {
        Catalog both =
                following(
                        refusal(() -> rules(Catalog.EMPTY, "shop").assessKeyspaceChange(SHOP)),
                        Catalog.EMPTY);
        assertThat(rules(both, "shop").assessKeyspaceChange(SHOP).shutOut()).isEmpty();

        Address onlyName = new Address(0, List.of(), List.of("shop"));
        Keyspace byName =
                new Keyspace("shop", 7, Keyspace.State.ACTIVE, onlyName, 0, 1, Map.of(), 0);
        assertThat(refusal(() -> rules(Catalog.EMPTY, "shop").assessKeyspaceChange(byName)))
                .endsWith("connect with another one");
        assertThat(rules(Catalog.EMPTY, "admin").assessKeyspaceChange(byName).shutOut()).isEmpty();
    }

    @Test
    void aCallerWithoutACertificateSucceedsThroughAUnixSocket() throws RefusedException {
        LockoutRules plain = rules(Catalog.EMPTY, "");
        assertThat(refusal(() -> plain.assessKeyspaceChange(SHOP))).contains("unix://");
        Origin socket = Origin.of(new DomainSocketAddress("own.sock"), "");
        LockoutRules local =
                new LockoutRules(
                        Catalog.EMPTY, plain.memberHosts(), plain.listeners(), socket, List.of(""));
        assertThat(local.assessKeyspaceChange(SHOP).narrows()).isTrue();
        assertThat(
                        new RoutingRules(Catalog.EMPTY.with(SHOP), List.of())
                                .choose(new ClientInfo(0, "", "", true)))
                .isEqualTo(RoutingDecision.MAIN);
    }

    @Test
    void closingTheMainStoreSucceedsOnceItListsTheCaller() throws RefusedException {
        Catalog closed =
                Catalog.EMPTY.with(AccessPolicy.NONE.after(AccessPolicy.Decision.ADMIT_LISTED));
        Catalog listed =
                following(
                        refusal(() -> rules(Catalog.EMPTY, "admin").assessMainStoreChange(closed)),
                        closed);
        MainAccess access = rules(Catalog.EMPTY, "admin", "kube").assessMainStoreChange(listed);
        assertThat(access.narrows()).isTrue();
        assertThat(access.shutOut()).containsExactly(new ClientListeners.Names("", "kube"));
    }

    @Test
    void theCallerIsNeverLockedOut() {
        assertThatThrownBy(() -> rules(Catalog.EMPTY, "shop").assessKeyspaceChange(SHOP))
                .hasMessageContainingAll("lock you out", "belongs to a keyspace");
        assertThatThrownBy(() -> rules(Catalog.EMPTY, "").assessKeyspaceChange(SHOP))
                .hasMessageContainingAll("lock you out", "--cert");
        Catalog strict =
                new Catalog(
                        List.of(SHOP),
                        new Address(0, List.of("db.example"), List.of("admin")),
                        Set.of());
        assertThatThrownBy(() ->
                        rules(strict, "admin")
                                .assessMainStoreChange(
                                        strict.withMainAddress(
                                                new Address(
                                                        0,
                                                        List.of("db.example"),
                                                        List.of("other")))))
                .hasMessageContainingAll("lock you out", "--add-client-name admin");
    }
}
