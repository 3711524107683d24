package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.server.state.cluster.Quorum;
import java.util.Collection;
import java.util.function.LongPredicate;

/**
 * Decides when a replica may be removed from its group, or may give up by itself. Nothing else
 * decides that, so the check before a member's removal agrees with the leaders that carry it out.
 * Which replicas should go is a question for {@code GroupPlanner}.
 *
 * @param voters the replica IDs of the group's voters
 * @param counts whether the caller has evidence that a replica works. Each method says which. A
 *     silent replica must never count, or a partition could cost a keyspace its last copy
 */
public record ReplicaRemovalRules(Collection<Long> voters, LongPredicate counts) {
    /**
     * Whether the group's leader may remove a voter or a learner now. It counts the replicas that
     * have just stored one of its entries.
     */
    public boolean mayRemove(long replicaId) {
        return voters.contains(replicaId)
                ? Quorum.survivesRemoval(
                        voters.size(), othersCounted(replicaId), counts.test(replicaId))
                : Quorum.isMajority(voters, counts);
    }

    /**
     * Whether the removal of a member may begin. This predicts {@link #mayRemove} without waking
     * the group, so the caller counts the replicas that have caught up according to the members'
     * reports. A learner's removal may always begin, since no majority depends on it.
     */
    public boolean mayRemoveMember(long memberId) {
        return voters.stream()
                .filter(id -> ReplicaIds.isOn(id, memberId))
                .allMatch(this::mayRemove);
    }

    /**
     * Whether a replica may stop or give up its files while it is still in the group, and so cannot
     * help to commit its own removal. To stop, it counts the replicas that are connected or report
     * that they serve. To give up its files, it counts only those that report the same leader.
     */
    public boolean isDispensable(long replicaId) {
        return Quorum.isMajority(othersCounted(replicaId), voters.size());
    }

    private long othersCounted(long replicaId) {
        return voters.stream().filter(id -> id != replicaId && counts.test(id)).count();
    }
}
