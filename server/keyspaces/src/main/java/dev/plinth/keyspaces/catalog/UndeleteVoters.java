package dev.plinth.keyspaces.catalog;

import dev.plinth.server.state.cluster.Quorum;
import java.util.function.LongPredicate;

/**
 * Counts the voters that a deleted keyspace would have after an undelete, to see whether its group
 * could elect a leader.
 *
 * @param total the number of replicas that the group may count as voters. This leaves out a replica
 *     that can run, but whose vote is unconfirmed. That is safe, because its vote could only help
 *     to reach a majority
 * @param available the number of replicas that are known to have a vote, and can run
 */
public record UndeleteVoters(int total, int available) {
    /**
     * Counts the voters among the replicas that the catalog lists for a deleted keyspace.
     *
     * @param canRun whether the member with this ID could run its replica again
     */
    public static UndeleteVoters of(Keyspace keyspace, LongPredicate canRun) {
        int total = 0;
        int available = 0;
        for (long member : keyspace.assignments().keySet()) {
            if (keyspace.lifecycle().learners().contains(member)) {
                continue;
            }
            if (!canRun.test(member)) {
                total++;
            } else if (!keyspace.lifecycle().unconfirmed().contains(member)) {
                total++;
                available++;
            } else if (keyspace.assignments().getOrDefault(member, member) != member) {
                // This replica's vote is unconfirmed. Its ID differs from the member's, which shows
                // that it replaces an earlier replica. Count the earlier one, which may still be a
                // voter and cannot run.
                total++;
            }
        }
        return new UndeleteVoters(total, available);
    }

    /** Whether the group is sure to elect a leader. */
    public boolean hasMajority() {
        return Quorum.isMajority(available, total);
    }
}
