package dev.plinth.keyspaces.catalog;

import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.server.backup.archive.Lineage;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Begins and ends each {@link RouteFence}, which blocks a route until all members have confirmed
 * that it has moved to another store. A route is a port, a server name or a client name. Its owner
 * is the store that it leads to, given as a keyspace's cluster ID, {@code MAIN} or {@code NOBODY}.
 *
 * @param members the IDs of all members
 */
record RouteFenceRules(CatalogContent content, Set<Long> members) {
    private static final long MAIN = 0;
    private static final long NOBODY = -1;

    /** The present owners of all routes that a change can move. */
    Map<ClientRoute, Long> owners(CatalogChange change) {
        Stream<Address> addresses =
                switch (change) {
                    case CatalogChange.Create it -> Stream.of(it.address());
                    case CatalogChange.Update it -> Stream.of(it.before(), it.after());
                    case CatalogChange.Delete it -> addressOf(it.clusterId());
                    case CatalogChange.Undelete it -> addressOf(it.clusterId());
                    default -> Stream.empty();
                };
        Map<ClientRoute, Long> owners = new HashMap<>();
        addresses
                .flatMap(address -> ClientRoute.of(address).stream())
                .forEach(route -> owners.put(route, owner(route)));
        return owners;
    }

    private Stream<Address> addressOf(long clusterId) {
        Keyspace keyspace = content.get(clusterId);
        return keyspace == null ? Stream.empty() : Stream.of(keyspace.address());
    }

    /**
     * Fences each route that an entry has given to another store.
     *
     * @param before the {@link #owners} before the entry
     * @param serial the entry's position among all changes of the catalog
     */
    void fenceMoved(Map<ClientRoute, Long> before, long serial) {
        before.forEach((route, former) -> {
            long owner = owner(route);
            // A restore changes the cluster ID, but Lineage recognizes the new ID as the same
            // keyspace. So a restore moves no route.
            if (owner != NOBODY && !Lineage.isSame(owner, former)) {
                content.setFence(route.key(), new RouteFence(serial, members));
            }
        });
    }

    /**
     * Returns the owner of a route. A deleted keyspace still owns the routes that no other store
     * has. Undeleting it then moves no route, and needs only a quorum instead of all members. Among
     * keyspaces that share a client name, one without a port or server name comes first. If
     * different keyspaces remain, nobody owns the route.
     */
    private long owner(ClientRoute route) {
        if (route.isIn(content.mainAddress())) {
            return MAIN;
        }
        List<Keyspace> withRoute =
                content.keyspaces().stream().filter(each -> route.isIn(each.address())).toList();
        if (withRoute.isEmpty()) {
            // A name that no keyspace has leads to the main store, unless it is retired, which
            // means that it used to lead to a keyspace. An unused port leads nowhere.
            return route.kind() == ClientRoute.Kind.PORT || content.isRetired(route)
                    ? NOBODY
                    : MAIN;
        }
        List<Keyspace> live = prefer(withRoute, each -> each.state() != State.DELETED);
        List<Keyspace> chosen = prefer(live, each -> NameRules.hasOnlyClientNames(each.address()));
        long first = chosen.getFirst().clusterId();
        return chosen.stream().allMatch(each -> Lineage.isSame(each.clusterId(), first))
                ? first
                : NOBODY;
    }

    /** Returns the preferred keyspaces, or all if none is preferred. */
    private static List<Keyspace> prefer(List<Keyspace> all, Predicate<Keyspace> isPreferred) {
        List<Keyspace> some = all.stream().filter(isPreferred).toList();
        return some.isEmpty() ? all : some;
    }

    /**
     * Records a member's confirmation in the fences. They also stop waiting for members that have
     * left.
     */
    void confirm(CatalogChange.ConfirmRoutes change) {
        Map.copyOf(content.fences())
                .forEach((key, fence) -> {
                    Set<Long> awaited = new HashSet<>(fence.awaitedMembers());
                    awaited.retainAll(members);
                    if (fence.serial() <= change.serial()) {
                        awaited.remove(change.memberId());
                    }
                    if (!awaited.equals(fence.awaitedMembers())) {
                        content.setFence(key, new RouteFence(fence.serial(), awaited));
                    }
                });
    }

    /** Whether a confirmation of this member would change anything. */
    boolean needsConfirmationFrom(long memberId) {
        return content.fences().values().stream()
                .map(RouteFence::awaitedMembers)
                .anyMatch(awaited -> awaited.contains(memberId) || !members.containsAll(awaited));
    }
}
