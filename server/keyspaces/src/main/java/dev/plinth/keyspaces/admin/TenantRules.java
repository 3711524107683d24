package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.routing.ClientInfo;
import dev.plinth.keyspaces.routing.Refusal;
import dev.plinth.keyspaces.routing.RoutingDecision;
import dev.plinth.keyspaces.routing.RoutingRules;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Keeps a change from taking connected clients (<i>tenants</i>) away from their keyspace. Clients
 * are also routed by the name in their certificate, so listing that name for one store can affect
 * the clients of any other. A client that is routed to another store gets no error, and finds its
 * keys gone.
 *
 * @param current the catalog before the change
 * @param memberUrls the client URLs of the members, whose hosts lead to the main store
 * @param tenantConnections the open connections of all keyspaces on this member
 */
record TenantRules(Catalog current, List<String> memberUrls, List<ClientInfo> tenantConnections) {
    private static final int SHOWN_MAX = 20;

    /** Checks a keyspace that is new, is undeleted, or gets another address. */
    void checkKeyspace(Keyspace changed) throws RefusedException {
        check(current.with(changed), changed.name());
    }

    void checkMain(Address after) throws RefusedException {
        check(current.withMainAddress(after), Catalog.MAIN);
    }

    private void check(Catalog next, String changedName) throws RefusedException {
        RoutingRules before = new RoutingRules(current, memberUrls);
        RoutingRules after = new RoutingRules(next, memberUrls);
        Set<String> moves = new TreeSet<>();
        for (ClientInfo clientInfo : tenantConnections) {
            if (!(before.choose(clientInfo) instanceof RoutingDecision.ToKeyspace(Keyspace from))) {
                continue;
            }
            RoutingDecision to = after.choose(clientInfo);
            // An operator who takes a port or a name from a keyspace means to shut its clients out,
            // but not to move them to another keyspace or to make their choice ambiguous.
            boolean isIntended =
                    from.name().equals(changedName)
                            && !(to instanceof RoutingDecision.ToKeyspace(Keyspace other)
                                    && other.state() != Keyspace.State.DELETED)
                            && !to.equals(new RoutingDecision.Refused(Refusal.AMBIGUOUS));
            if (!isIntended && !storeName(to).equals(from.name())) {
                moves.add(
                        "  %s: from %s to %s\n"
                                .formatted(
                                        MainAccess.text(
                                                new ClientListeners.Names(
                                                        clientInfo.serverName(),
                                                        clientInfo.clientName())),
                                        from.name(),
                                        storeName(to)));
            }
        }
        if (!moves.isEmpty()) {
            throw RefusedException.withUnknownStatus(
                    "this would take connected clients away from their keyspace:\n"
                            + moves.stream().limit(SHOWN_MAX).collect(Collectors.joining())
                            + "First let them use its port or server name, and list their client"
                            + " names in it. Otherwise, repeat this command with --force");
        }
    }

    private static String storeName(RoutingDecision choice) {
        return switch (choice) {
            case RoutingDecision.Main _ -> Catalog.MAIN;
            case RoutingDecision.ToKeyspace(Keyspace keyspace) -> keyspace.name();
            case RoutingDecision.Refused _ -> "no store";
        };
    }
}
