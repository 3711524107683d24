package dev.plinth.keyspaces.catalog;

import java.util.Set;

/**
 * Blocks a {@link ClientRoute} that has moved to another store. A member that has missed the move
 * would still lead the route's clients to the earlier store. So the route serves nobody until every
 * member has confirmed the move. Members that join later need not confirm it, because a member
 * serves clients only after it has applied an entry that it has proposed itself, which comes after
 * the move.
 *
 * @param serial the position of the move among all changes of the catalog
 * @param members the IDs of the members that have yet to confirm the move
 */
public record RouteFence(long serial, Set<Long> members) {
    public RouteFence {
        members = Set.copyOf(members);
    }
}
