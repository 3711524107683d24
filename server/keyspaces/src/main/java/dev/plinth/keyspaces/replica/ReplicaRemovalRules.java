package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.server.state.cluster.Quorum;
import java.util.Collection;
import java.util.function.LongPredicate;

/**
 * Decides whether a keyspace's group keeps enough working voters if a replica is removed or stops.
 * The check before a member's removal uses these rules, and so do the leaders that then remove its
 * replicas. The two apply the same rule only to voters: a learner's removal may always begin, but
 * its leader waits for a working majority. Callers may add conditions of their own. {@code
 * GroupPlanner} decides which replicas should go.
 *
 * <p>A new rule for removals belongs in {@link #mayRemove}, not in {@link Quorum}, which the
 * steward shares. The text of the refusal is in {@code PreconditionRules.objectionToRemoval}.
 *
 * @param voters the replica IDs of the group's voters
 * @param isWorking tests whether a replica counts as working. Each caller has its own evidence for
 *     that. A silent replica must never count, or a partition could cost a keyspace its last copy
 */
public record ReplicaRemovalRules(Collection<Long> voters, LongPredicate isWorking) {
    /**
     * Whether the group's leader may remove a voter or a learner now. The leader first plans with
     * all reachable replicas as working, to see whether a probe is worth waking the group. For the
     * decision, a working replica must also have just stored an entry from that leader.
     */
    public boolean mayRemove(long replicaId) {
        return voters.contains(replicaId)
                ? Quorum.survivesRemoval(
                        voters.size(), otherWorkingVoters(replicaId), isWorking.test(replicaId))
                : Quorum.isMajority(voters, isWorking);
    }

    /**
     * Whether the removal of a member may begin. This predicts {@link #mayRemove} without waking an
     * idle group. So here, a working replica is one that has caught up according to the members'
     * reports. A learner's removal may always begin, since no majority depends on it.
     */
    public boolean mayRemoveMember(long memberId) {
        return voters.stream()
                .filter(id -> ReplicaIds.isOnMember(id, memberId))
                .allMatch(this::mayRemove);
    }

    /**
     * Whether the other voters that work are a majority of all voters. Only then may a replica stop
     * or give up its files, because it stays in the group and cannot help to commit its own
     * removal.
     *
     * <p>Before a running replica stops, the working replicas are those that have just stored an
     * entry. Before a closed replica gives up its files, they are those that report the same
     * leader.
     */
    public boolean isDispensable(long replicaId) {
        return Quorum.isMajority(otherWorkingVoters(replicaId), voters.size());
    }

    private long otherWorkingVoters(long replicaId) {
        return voters.stream().filter(id -> id != replicaId && isWorking.test(id)).count();
    }
}
