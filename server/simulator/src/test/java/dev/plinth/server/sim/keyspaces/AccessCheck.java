package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.routing.ClientInfo;
import dev.plinth.keyspaces.routing.RoutingDecision;
import dev.plinth.keyspaces.routing.RoutingRules;
import dev.plinth.server.sim.Violation;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Checks that no step widens access by itself. After each change of the catalog, it tries every
 * certificate at every port and server name, with the rules of the front end. Each client that
 * gains a store needs a command of the operator that asks for just that, and that has not ended.
 */
final class AccessCheck {
    /** The names that the operator gives out. */
    static final List<String> CLIENTS = List.of("alice", "bob", "carol");

    private static final String STRANGER = "stranger";

    /** A client can reach a store. */
    record Access(String client, String store) {}

    private final World world;
    private final List<Predicate<Access>> grants = new ArrayList<>();
    private Set<Access> admitted = admitted(Catalog.EMPTY);

    AccessCheck(World world) {
        this.world = world;
    }

    /** What an address gives to a keyspace's clients. Without client names, it is open to all. */
    static Predicate<Access> grantOf(String keyspace, Address address) {
        List<String> listed = address.clientNames();
        return access ->
                access.store().equals(keyspace)
                        && (listed.isEmpty() || listed.contains(access.client()));
    }

    /** Allows some gains while a command runs, and for good if its outcome stays open. */
    <T> CompletionStage<T> granting(Predicate<Access> grant, Supplier<CompletionStage<T>> command) {
        grants.add(grant);
        return command.get()
                .whenComplete((_, failure) -> {
                    if (failure == null
                            || !String.valueOf(failure.getMessage()).contains("will show")) {
                        // This shows the command's own change to the check while it is allowed.
                        var _ = world.catalog();
                        grants.remove(grant);
                    }
                });
    }

    /** Call this for each catalog that is newer than all before. */
    void changed(Catalog catalog) {
        Set<Access> now = admitted(catalog);
        for (Access access : now) {
            if (admitted.contains(access)) {
                continue;
            }
            world.count("access granted");
            if (grants.stream().noneMatch(grant -> grant.test(access))) {
                world.fail(
                        new Violation(
                                "access",
                                "%s gains %s, and no command has asked for that"
                                        .formatted(access.client(), access.store())));
            }
        }
        admitted = now;
        if (!now.contains(new Access(STRANGER, Catalog.MAIN))
                && catalog.keyspaces().stream()
                        .allMatch(each -> each.address().clientNames().isEmpty())) {
            world.count("main closed by policy alone");
        }
    }

    /** A restart, a snapshot or a repair must leave a member with the rules of the others. */
    void requireSame(KeyspaceProcess process) {
        Set<Access> own = admitted(process.view().catalog());
        if (!own.equals(admitted)) {
            throw new Violation(
                    "access",
                    "member %d admits %s instead of %s"
                            .formatted(process.machine.index(), own, admitted));
        }
    }

    private static Set<Access> admitted(Catalog catalog) {
        RoutingRules rules = new RoutingRules(catalog, List.of());
        Set<Access> all = new LinkedHashSet<>();
        for (String client : Stream.concat(CLIENTS.stream(), Stream.of(STRANGER)).toList()) {
            for (ClientInfo clientInfo : waysIn(catalog, client)) {
                switch (rules.choose(clientInfo)) {
                    case RoutingDecision.Main _ -> all.add(new Access(client, Catalog.MAIN));
                    case RoutingDecision.ToKeyspace(Keyspace keyspace)
                            when keyspace.state() != Keyspace.State.DELETED ->
                            all.add(new Access(client, keyspace.name()));
                    default -> {}
                }
            }
        }
        return all;
    }

    private static List<ClientInfo> waysIn(Catalog catalog, String client) {
        List<ClientInfo> ways = new ArrayList<>(List.of(new ClientInfo(0, "", client, false)));
        for (Keyspace keyspace : catalog.keyspaces()) {
            ways.add(new ClientInfo(keyspace.address().port(), "", client, false));
            keyspace.address()
                    .serverNames()
                    .forEach(name -> ways.add(new ClientInfo(0, name, client, false)));
        }
        return ways;
    }
}
