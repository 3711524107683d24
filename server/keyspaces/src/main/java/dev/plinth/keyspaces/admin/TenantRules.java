package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.entrance.Choice;
import dev.plinth.keyspaces.entrance.Refusal;
import dev.plinth.keyspaces.entrance.Rules;
import dev.plinth.keyspaces.entrance.Visitor;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * Keeps a change from taking connected clients away from their keyspace. Listing a client name in
 * one store changes where its certificate leads in all of them. A client that is led to another
 * store gets no error, and finds its keys gone.
 *
 * @param tenants the open connections of all keyspaces
 */
record TenantRules(Catalog now, List<String> memberUrls, List<Visitor> tenants) {
    private static final int SHOWN_MAX = 20;

    /** For a keyspace that is new, comes back, or gets another address. */
    void checkKeyspace(Keyspace changed) throws RefusedException {
        check(now.with(changed), changed.name());
    }

    void checkMain(Address after) throws RefusedException {
        check(now.withMain(after), Catalog.MAIN);
    }

    private void check(Catalog next, String changed) throws RefusedException {
        Rules before = new Rules(now, memberUrls);
        Rules after = new Rules(next, memberUrls);
        Set<String> moves = new TreeSet<>();
        for (Visitor visitor : tenants) {
            if (!(before.choose(visitor) instanceof Choice.To(Keyspace from))) {
                continue;
            }
            Choice to = after.choose(visitor);
            // An operator who takes a port or a name from a keyspace means to shut its clients out.
            boolean isMeant =
                    from.name().equals(changed)
                            && !(to instanceof Choice.To(Keyspace other)
                                    && other.state() != Keyspace.State.DELETED)
                            && !to.equals(new Choice.Refused(Refusal.AMBIGUOUS));
            if (!isMeant && !store(to).equals(from.name())) {
                moves.add(
                        "  %s: from %s to %s\n"
                                .formatted(
                                        MainAccess.text(
                                                new Doors.Names(
                                                        visitor.serverName(),
                                                        visitor.clientName())),
                                        from.name(),
                                        store(to)));
            }
        }
        if (!moves.isEmpty()) {
            throw RefusedException.unmapped(
                    "this would take connected clients away from their keyspace:\n"
                            + moves.stream().limit(SHOWN_MAX).collect(Collectors.joining())
                            + "First let them use its port or server name, and list their client"
                            + " names in it. Otherwise, repeat this command with --force");
        }
    }

    private static String store(Choice choice) {
        return switch (choice) {
            case Choice.Main _ -> Catalog.MAIN;
            case Choice.To(Keyspace keyspace) -> keyspace.name();
            case Choice.Refused _ -> "no store";
        };
    }
}
