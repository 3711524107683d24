package dev.plinth.keyspaces.catalog;

import java.util.Set;

/**
 * Blocks a {@link ClientRoute} that has moved to another store. A member that has missed the move
 * would still lead the route's clients to the earlier store. So the route serves nobody until every
 * member has confirmed the move. Members that join later need not confirm it, because they serve
 * clients only after they have applied a later entry of their own.
 *
 * @param serial the number of the entry that has moved it
 * @param members those that have yet to confirm it
 */
public record RouteFence(long serial, Set<Long> members) {
    public RouteFence {
        members = Set.copyOf(members);
    }
}
