package dev.plinth.keyspaces.catalog;

import dev.plinth.server.state.cluster.Quorum;
import java.util.function.LongPredicate;

/**
 * Counts the voters that a deleted keyspace would have after an undelete, to see whether its group
 * could elect a leader.
 *
 * @param all the number of replicas that the group may count as voters. A replica that can run but
 *     may have no vote is left out, because it would only help
 * @param able the number of replicas that are known to have a vote, and can run
 */
public record UndeleteVoters(int all, int able) {
    /**
     * Counts the voters among the replicas that the catalog lists for a deleted keyspace.
     *
     * @param canRun whether the member with this ID could run its replica again
     */
    public static UndeleteVoters of(Keyspace keyspace, LongPredicate canRun) {
        int all = 0;
        int able = 0;
        for (long member : keyspace.assignments().keySet()) {
            if (keyspace.origin().learners().contains(member)) {
                continue;
            }
            if (!canRun.test(member)) {
                all++;
            } else if (!keyspace.origin().unconfirmed().contains(member)) {
                all++;
                able++;
            } else if (keyspace.assignments().getOrDefault(member, member) != member) {
                // This replica may have no vote. Its ID is not the member's, so it replaces an
                // earlier replica, which the group may still count as a voter.
                all++;
            }
        }
        return new UndeleteVoters(all, able);
    }

    /** Whether the group is sure to elect a leader. */
    public boolean hasMajority() {
        return Quorum.isMajority(able, all);
    }
}
