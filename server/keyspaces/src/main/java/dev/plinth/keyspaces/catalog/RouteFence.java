package dev.plinth.keyspaces.catalog;

import java.util.Set;

/**
 * Blocks a {@link ClientRoute} that has moved to another store. A member that has missed the move
 * would still lead the route's clients to the earlier store. So the route serves nobody until every
 * member has confirmed the move. Members that join later need not confirm it. Such a member
 * proposes an entry and applies it before it serves clients, and by then it has applied the move
 * too.
 *
 * @param serial the position of the move among all changes of the catalog
 * @param awaitedMembers the IDs of the members that have yet to confirm the move
 */
public record RouteFence(long serial, Set<Long> awaitedMembers) {
    public RouteFence {
        awaitedMembers = Set.copyOf(awaitedMembers);
    }
}
