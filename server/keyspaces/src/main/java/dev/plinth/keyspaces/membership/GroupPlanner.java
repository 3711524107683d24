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
 * Chooses a leader's next change of its group: which replicas should join, vote or go. {@link
 * ReplicaRemovalRules} says when one may go. This member's catalog and its list of members may be
 * older than the group, so a replica that they do not know stays as it is.
 *
 * @param assignments the current replica of each member
 * @param leaving the members that are marked for removal
 * @param leaderId the replica that decides
 */
record GroupPlanner(
        Map<Long, Long> assignments,
        Set<Long> leaving,
        ClusterView cluster,
        ClusterView group,
        long leaderId) {

    /** Whether the group needs no change, neither a safe one nor an unsafe one. */
    boolean isSettled() {
        return wanted().isEmpty() && !mustGo(leaderId);
    }

    /**
     * The first change that is wanted and safe; null if there is none.
     *
     * @param works whether the leader can rely on a replica
     * @param isCold whether a replica's process is still warming up. Such a replica becomes the
     *     next leader only if all candidates are cold
     * @param choice any number; it selects the next leader among the candidates
     */
    @Nullable GroupChange next(LongPredicate works, LongPredicate isCold, long choice) {
        LongPredicate counts = id -> id == leaderId || (works.test(id) && !isReplaced(id));
        for (GroupChange change : wanted()) {
            if (isSafe(change, counts)) {
                return change;
            }
        }
        List<Long> staying =
                voters().stream().filter(id -> counts.test(id) && !mustGo(id)).toList();
        List<Long> warm = staying.stream().filter(id -> !isCold.test(id)).toList();
        List<Long> successors = warm.isEmpty() ? staying : warm;
        return mustGo(leaderId) && !successors.isEmpty()
                ? new GroupChange.HandOver(successors.get(Math.floorMod(choice, successors.size())))
                : null;
    }

    /**
     * Returns all changes that the group needs, in order. Additions come before removals, except on
     * one member: its new replica only joins after its old one has gone.
     */
    private List<GroupChange> wanted() {
        List<GroupChange> wanted = new ArrayList<>();
        for (ClusterMember member : cluster.members().values()) {
            Long assignment = assignments.get(member.id());
            if (assignment != null && !leaving.contains(member.id()) && isNew(assignment, member)) {
                wanted.add(new GroupChange.Add(assignment, member.peerUrls()));
            }
        }
        for (ClusterMember replica : group.members().values()) {
            ClusterMember member = memberOf(replica.id());
            if (member == null || mustGo(replica.id())) {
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
            if (id != leaderId && mustGo(id)) {
                wanted.add(new GroupChange.Remove(id));
            }
        }
        return wanted;
    }

    private boolean isNew(long assignment, ClusterMember member) {
        return !group.removed().contains(assignment)
                && group.members().keySet().stream()
                        .noneMatch(id -> ReplicaIds.isOn(id, member.id()))
                && hasFreeUrls(member, assignment);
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

    private boolean isSafe(GroupChange change, LongPredicate counts) {
        return switch (change) {
            case GroupChange.Remove(long id) ->
                    new ReplicaRemovalRules(voters(), counts).mayRemove(id);
            case GroupChange.Promote(long id) ->
                    Quorum.isMajority(voters(), counts) && counts.test(id);
            default -> Quorum.isMajority(voters(), counts);
        };
    }

    /**
     * Whether a replica is to be removed: its member is leaving or gone, or has a newer replica.
     */
    private boolean mustGo(long replicaId) {
        ClusterMember member = memberOf(replicaId);
        return member == null
                ? cluster.removed().stream().anyMatch(id -> ReplicaIds.isOn(replicaId, id))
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
            if (ReplicaIds.isOn(replicaId, member.id())) {
                return member;
            }
        }
        return null;
    }

    private List<Long> voters() {
        return group.confState().voters();
    }
}
