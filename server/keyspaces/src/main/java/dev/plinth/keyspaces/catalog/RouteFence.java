package dev.plinth.keyspaces.catalog;

import java.util.Set;

/**
 * A {@link ClientRoute} has moved to another store. A member that has missed this still leads it to
 * the earlier one, so it serves nobody until every member has confirmed the move. Members that join
 * later need not, because they serve only after an entry of their own.
 *
 * @param serial the number of the entry that has moved it
 * @param members those that have yet to confirm it
 */
public record RouteFence(long serial, Set<Long> members) {
    public RouteFence {
        members = Set.copyOf(members);
    }
}
