package dev.plinth.keyspaces.membership;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.replica.ReplicaRemovalRules;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.Quorum;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the next change that a leader makes in its keyspace's raft group: which replica should be
 * added, promoted or removed. {@link ReplicaRemovalRules} says when a removal is safe. This
 * member's catalog and its list of members may be older than the group, so a replica that they do
 * not know stays as it is.
 *
 * @param assignments the ID of each member's current replica, by member ID, as in the catalog
 * @param leaving the members that are marked for removal
 * @param cluster the members of the main store
 * @param group the replicas of the keyspace's group, which are its raft members
 * @param leaderId the ID of the group's leader, which is the replica on this member
 */
record GroupPlanner(
        Map<Long, Long> assignments,
        Set<Long> leaving,
        ClusterView cluster,
        ClusterView group,
        long leaderId) {

    /** Whether the group needs no change at all. A change that is not safe yet counts as needed. */
    boolean isSettled() {
        return wantedChanges().isEmpty() && !mustBeRemoved(leaderId);
    }

    /**
     * Returns the first change that is wanted and safe. If there is none but the leader itself must
     * go, it returns a hand-over to another voter. Otherwise it returns null.
     *
     * @param works whether the leader can rely on a replica
     * @param isCold whether a replica's process is still warming up. Such a replica becomes the
     *     next leader only if all candidates are cold
     * @param successorSeed any number; it selects the next leader among the candidates
     */
    @Nullable GroupChange nextChange(
            LongPredicate works, LongPredicate isCold, long successorSeed) {
        LongPredicate isWorking = id -> id == leaderId || (works.test(id) && !isReplaced(id));
        for (GroupChange change : wantedChanges()) {
            if (isSafe(change, isWorking)) {
                return change;
            }
        }
        List<Long> staying =
                voters().stream().filter(id -> isWorking.test(id) && !mustBeRemoved(id)).toList();
        List<Long> warm = staying.stream().filter(id -> !isCold.test(id)).toList();
        List<Long> successors = warm.isEmpty() ? staying : warm;
        return mustBeRemoved(leaderId) && !successors.isEmpty()
                ? new GroupChange.HandOver(
                        successors.get(Math.floorMod(successorSeed, successors.size())))
                : null;
    }

    /**
     * Returns all changes that the group needs, in order. Additions come before removals. But if a
     * member replaces its replica, the new one joins only after the old one has gone.
     */
    private List<GroupChange> wantedChanges() {
        List<GroupChange> wanted = new ArrayList<>();
        for (ClusterMember member : cluster.members().values()) {
            Long assignedReplicaId = assignments.get(member.id());
            if (assignedReplicaId != null
                    && !leaving.contains(member.id())
                    && canBeAdded(assignedReplicaId, member)) {
                wanted.add(new GroupChange.Add(assignedReplicaId, member.peerUrls()));
            }
        }
        for (ClusterMember replica : group.members().values()) {
            ClusterMember member = memberOf(replica.id());
            if (member == null || mustBeRemoved(replica.id())) {
                continue;
            }
            if (replica.isLearner() && !member.isLearner()) {
                wanted.add(new GroupChange.Promote(replica.id()));
            }
            if (!replica.peerUrls().equals(member.peerUrls())
                    && hasFreeUrls(member, replica.id())) {
                wanted.add(new GroupChange.Update(replica.id(), member.peerUrls()));
            }
        }
        for (long id : group.members().keySet()) {
            if (id != leaderId && mustBeRemoved(id)) {
                wanted.add(new GroupChange.Remove(id));
            }
        }
        return wanted;
    }

    private boolean canBeAdded(long assignedReplicaId, ClusterMember member) {
        return !group.removedIds().contains(assignedReplicaId)
                && group.members().keySet().stream()
                        .noneMatch(id -> ReplicaIds.isOnMember(id, member.id()))
                && hasFreeUrls(member, assignedReplicaId);
    }

    /**
     * Whether no other replica has one of the member's URLs. The group would refuse the change
     * until that replica has been removed or updated.
     */
    private boolean hasFreeUrls(ClusterMember member, long replicaId) {
        return group.members().values().stream()
                .filter(other -> other.id() != replicaId)
                .allMatch(other -> Collections.disjoint(other.peerUrls(), member.peerUrls()));
    }

    private boolean isSafe(GroupChange change, LongPredicate isWorking) {
        return switch (change) {
            case GroupChange.Remove(long id) ->
                    new ReplicaRemovalRules(voters(), isWorking).mayRemove(id);
            case GroupChange.Promote(long id) ->
                    Quorum.isMajority(voters(), isWorking) && isWorking.test(id);
            default -> Quorum.isMajority(voters(), isWorking);
        };
    }

    /**
     * Whether a replica is to be removed: its member is leaving or gone, or has a newer replica.
     */
    private boolean mustBeRemoved(long replicaId) {
        ClusterMember member = memberOf(replicaId);
        return member == null
                ? cluster.removedIds().stream().anyMatch(id -> ReplicaIds.isOnMember(replicaId, id))
                : leaving.contains(member.id()) || isReplaced(replicaId);
    }

    private boolean isReplaced(long replicaId) {
        ClusterMember member = memberOf(replicaId);
        return member != null
                && ReplicaIds.generation(
                                assignments.getOrDefault(member.id(), replicaId), member.id())
                        > ReplicaIds.generation(replicaId, member.id());
    }

    private @Nullable ClusterMember memberOf(long replicaId) {
        for (ClusterMember member : cluster.members().values()) {
            if (ReplicaIds.isOnMember(replicaId, member.id())) {
                return member;
            }
        }
        return null;
    }

    private List<Long> voters() {
        return group.confState().voters();
    }
}
