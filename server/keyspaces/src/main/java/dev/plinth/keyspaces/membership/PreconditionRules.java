package dev.plinth.keyspaces.membership;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.replica.ReplicaRemovalRules;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.Quorum;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the keyspaces allow a change of the cluster's members. It uses a survey, which
 * has the members' reports on their replicas. Each method named {@code objectionTo...} returns a
 * text that names the keyspaces in the way, or null if the change may go ahead. A keyspace is
 * <em>broken</em> if the voters that can run it are no majority.
 *
 * <p>Only active keyspaces with replicas object. An <em>orphan</em>, whose record came from a
 * restore of the main store, has no replicas. A keyspace that is being created has nothing to lose.
 * A deleted keyspace adapts to the new members if it is undeleted, so deleting is the way out if a
 * keyspace is broken for good.
 */
record PreconditionRules(
        long selfId, Catalog catalog, ClusterView cluster, MembershipSurvey survey) {
    private static final int NAMES_MAX = 10;

    /** Objects unless all keyspaces keep their majority while these members are down. */
    @Nullable String objectionToAbsence(Set<Long> absent) {
        List<Keyspace> losingMajority = new ArrayList<>();
        List<Keyspace> leaderless = new ArrayList<>();
        for (Keyspace keyspace : activeKeyspaces()) {
            MembershipSurvey.Leader leader = survey.leader(keyspace.clusterId());
            if (leader == null) {
                if (!isBroken(keyspace)) {
                    leaderless.add(keyspace);
                }
            } else if (!Quorum.isMajority(
                    leader.view().voters(),
                    // A leaving replica may be gone in a moment.
                    id ->
                            isWorking(leader, id, absent)
                                    && !isOnAny(id, catalog.leavingMembers()))) {
                losingMajority.add(keyspace);
            }
        }
        return objection(losingMajority, "too few replicas would work in ", leaderless);
    }

    /**
     * Objects unless all keyspaces can remove a member, and work without it, while the members in
     * {@code absent} are down. Even a broken keyspace objects, since the member may have its last
     * good copy.
     */
    @Nullable String objectionToRemoval(long memberId, Set<Long> absent) {
        List<Keyspace> losingMajority = new ArrayList<>();
        List<Keyspace> leaderless = new ArrayList<>();
        for (Keyspace keyspace : activeKeyspaces()) {
            MembershipSurvey.Leader leader = survey.leader(keyspace.clusterId());
            if (leader == null) {
                if (mightBeVoter(memberId, keyspace)
                        && !mayHaveMissedDeletion(memberId, keyspace)) {
                    leaderless.add(keyspace);
                }
                continue;
            }
            ReplicaRemovalRules rules =
                    new ReplicaRemovalRules(
                            leader.view().voters(), id -> isWorking(leader, id, absent));
            if (!rules.mayRemoveMember(memberId)) {
                losingMajority.add(keyspace);
            }
        }
        return objection(losingMajority, "too few replicas would work in ", leaderless);
    }

    /** Objects unless a learner has caught up in every keyspace that is not broken. */
    @Nullable String objectionToPromotion(long memberId) {
        if (catalog.leavingMembers().contains(memberId)) {
            return "member " + memberName(cluster, memberId) + " is being removed";
        }
        MembershipReport report = survey.reports().get(memberId);
        if (report == null) {
            return "member %s reports no keyspaces; it may be starting, or be an etcd or an older Plinth"
                    .formatted(memberName(cluster, memberId));
        }
        List<Keyspace> behind = new ArrayList<>();
        List<Keyspace> leaderless = new ArrayList<>();
        for (Keyspace keyspace : activeKeyspaces()) {
            MembershipSurvey.Leader leader = survey.leader(keyspace.clusterId());
            MembershipReport.ReplicaStatus replica = report.replicas().get(keyspace.clusterId());
            if (leader == null) {
                if (!isBroken(keyspace)) {
                    leaderless.add(keyspace);
                }
            } else if (replica == null || !survey.hasCaughtUp(leader, replica.id())) {
                behind.add(keyspace);
            }
        }
        return objection(
                behind,
                "member " + memberName(cluster, memberId) + " has not caught up in ",
                leaderless);
    }

    /** Returns the keyspaces that may still have a leaving member's replica in their groups. */
    List<Keyspace> keyspacesStillOn(long memberId) {
        return catalog.keyspaces().stream()
                .filter(keyspace -> keyspace.state() != Keyspace.State.DELETED)
                .filter(keyspace ->
                        !keyspace.isOrphan() && mayStillHaveReplicaOn(keyspace, memberId))
                .toList();
    }

    private boolean mayStillHaveReplicaOn(Keyspace keyspace, long memberId) {
        MembershipSurvey.Leader leader = survey.leader(keyspace.clusterId());
        if (leader == null) {
            return keyspace.state() == Keyspace.State.ACTIVE && mightBeVoter(memberId, keyspace);
        }
        // A leader that does not know that the member is leaving could add it again.
        return !leader.memberReport().leaving().contains(memberId)
                || leader.view().isChanging()
                || Stream.concat(leader.view().voters().stream(), leader.view().learners().stream())
                        .anyMatch(id -> ReplicaIds.isOnMember(id, memberId));
    }

    private boolean mightBeVoter(long memberId, Keyspace keyspace) {
        ClusterMember member = cluster.members().get(memberId);
        return member != null
                && !member.isLearner()
                && keyspace.assignments().containsKey(memberId);
    }

    /**
     * Whether the keyspace may have been deleted without this member's knowledge. A damaged member
     * applies no entries, so it may have missed a deletion. Before a repair, it checks its own
     * removal, and the deleted keyspace would object to that for ever. Ignoring the keyspace is
     * safe, because the member that carries out the removal checks again, with a current catalog.
     */
    private boolean mayHaveMissedDeletion(long memberId, Keyspace keyspace) {
        MembershipReport report = survey.reports().get(memberId);
        return memberId == selfId
                && report != null
                && report.isDamaged()
                && survey.reports().values().stream()
                        .filter(other -> other.memberId() != memberId)
                        .noneMatch(other -> other.replicas().containsKey(keyspace.clusterId()));
    }

    /**
     * Whether so many voters report that they cannot run a keyspace that waiting does not help. A
     * voter without a report is assumed to be able to run it.
     */
    private boolean isBroken(Keyspace keyspace) {
        return !Quorum.isMajority(
                cluster.confState().voters(),
                id -> {
                    MembershipReport report = survey.reports().get(id);
                    return report == null || !report.troubled().contains(keyspace.clusterId());
                });
    }

    private boolean isWorking(MembershipSurvey.Leader leader, long replicaId, Set<Long> absent) {
        return survey.hasCaughtUp(leader, replicaId) && !isOnAny(replicaId, absent);
    }

    private static boolean isOnAny(long replicaId, Set<Long> memberIds) {
        return memberIds.stream().anyMatch(id -> ReplicaIds.isOnMember(replicaId, id));
    }

    private List<Keyspace> activeKeyspaces() {
        return catalog.keyspaces().stream()
                .filter(keyspace -> keyspace.state() == Keyspace.State.ACTIVE)
                .filter(keyspace -> !keyspace.isOrphan())
                .toList();
    }

    private static @Nullable String objection(
            List<Keyspace> affected, String why, List<Keyspace> leaderless) {
        List<String> parts = new ArrayList<>();
        if (!affected.isEmpty()) {
            parts.add(why + describeKeyspaces(affected));
        }
        if (!leaderless.isEmpty()) {
            parts.add(
                    "there is no leader in "
                            + describeKeyspaces(leaderless)
                            + "; restore or delete a keyspace that is broken for good");
        }
        return parts.isEmpty() ? null : String.join("; ", parts);
    }

    static String describeKeyspaces(List<Keyspace> keyspaces) {
        List<String> names = keyspaces.stream().map(Keyspace::name).distinct().sorted().toList();
        int shown = Math.min(names.size(), NAMES_MAX);
        return (names.size() == 1 ? "keyspace " : "keyspaces ")
                + String.join(", ", names.subList(0, shown))
                + (shown < names.size() ? " and " + (names.size() - shown) + " more" : "");
    }

    /** A member's name, or its ID if it has none. */
    static String memberName(ClusterView cluster, long memberId) {
        ClusterMember member = cluster.members().get(memberId);
        return member == null || member.name().isEmpty() ? MemberIds.text(memberId) : member.name();
    }
}
