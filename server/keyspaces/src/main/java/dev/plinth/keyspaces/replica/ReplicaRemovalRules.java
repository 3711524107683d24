package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.server.state.cluster.Quorum;
import java.util.Collection;
import java.util.function.LongPredicate;

/**
 * Decides whether a keyspace's group keeps enough working voters if a replica is removed or stops.
 * All callers use these rules for that question, so the check before a member's removal agrees with
 * the leaders that carry it out. Callers may add conditions of their own. Which replicas should go
 * is a question for {@code GroupPlanner}.
 *
 * @param voters the replica IDs of the group's voters
 * @param counts tests whether a replica counts as working. Each caller has its own evidence for
 *     that. A silent replica must never count, or a partition could cost a keyspace its last copy
 */
public record ReplicaRemovalRules(Collection<Long> voters, LongPredicate counts) {
    /**
     * Whether the group's leader may remove a voter or a learner now. The leader counts a replica
     * as working if that has just stored one of its entries.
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
     * Whether the other voters that work are a majority of all voters. Only then may a replica stop
     * or give up its files, because it stays in the group and cannot help to commit its own
     * removal.
     *
     * <p>A caller that wants to stop the replica counts those that have just stored an entry. A
     * caller that wants to give up the files of a closed one counts those that report the same
     * leader.
     */
    public boolean isDispensable(long replicaId) {
        return Quorum.isMajority(othersCounted(replicaId), voters.size());
    }

    private long othersCounted(long replicaId) {
        return voters.stream().filter(id -> id != replicaId && counts.test(id)).count();
    }
}
