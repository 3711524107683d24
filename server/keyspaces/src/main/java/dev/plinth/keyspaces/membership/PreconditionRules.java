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
 * Decides from a survey, the members' reports on their replicas, whether the keyspaces allow a
 * change of the cluster's members. Each method named {@code against...} returns an objection, which
 * is a text that names the keyspaces in the way, or null if the change may go ahead.
 *
 * <p>Only active keyspaces object, and not orphans, which have no replicas since a restore of the
 * main store. One that is being created has nothing to lose. A deleted one follows the members if
 * it comes back, and deleting is the way out if one is broken for good. A keyspace is
 * <em>broken</em> if so many voters cannot run it that the rest are no majority.
 */
record PreconditionRules(
        long selfId, Catalog catalog, ClusterView cluster, MembershipSurvey survey) {
    private static final int NAMES_MAX = 10;

    /** Objects unless all keyspaces keep their majority while these members are down. */
    @Nullable String againstAbsence(Set<Long> absent) {
        List<Keyspace> weak = new ArrayList<>();
        List<Keyspace> leaderless = new ArrayList<>();
        for (Keyspace keyspace : active()) {
            MembershipSurvey.Leader leader = survey.leader(keyspace.clusterId());
            if (leader == null) {
                if (!isBroken(keyspace)) {
                    leaderless.add(keyspace);
                }
            } else if (!Quorum.isMajority(
                    leader.view().voters(),
                    // A leaving replica may be gone in a moment.
                    id -> works(leader, id, absent) && !isOnAny(id, catalog.leaving()))) {
                weak.add(keyspace);
            }
        }
        return objection(weak, "too few replicas would work in ", leaderless);
    }

    /**
     * Objects unless all keyspaces can remove a member, and work without it, while the members in
     * {@code absent} are down. Even a broken keyspace objects, since the member may have its last
     * good copy.
     */
    @Nullable String againstRemoval(long memberId, Set<Long> absent) {
        List<Keyspace> weak = new ArrayList<>();
        List<Keyspace> leaderless = new ArrayList<>();
        for (Keyspace keyspace : active()) {
            MembershipSurvey.Leader leader = survey.leader(keyspace.clusterId());
            if (leader == null) {
                if (mayVote(memberId, keyspace) && !mayBeDeleted(memberId, keyspace)) {
                    leaderless.add(keyspace);
                }
                continue;
            }
            ReplicaRemovalRules rules =
                    new ReplicaRemovalRules(
                            leader.view().voters(), id -> works(leader, id, absent));
            if (!rules.mayRemoveMember(memberId)) {
                weak.add(keyspace);
            }
        }
        return objection(weak, "too few replicas would work in ", leaderless);
    }

    /** Objects unless a learner has caught up in every keyspace that is not broken. */
    @Nullable String againstPromotion(long memberId) {
        if (catalog.leaving().contains(memberId)) {
            return "member " + name(cluster, memberId) + " is being removed";
        }
        MembershipReport report = survey.reports().get(memberId);
        if (report == null) {
            return "member %s reports no keyspaces; it may be starting, or be an etcd or an older Plinth"
                    .formatted(name(cluster, memberId));
        }
        List<Keyspace> behind = new ArrayList<>();
        List<Keyspace> leaderless = new ArrayList<>();
        for (Keyspace keyspace : active()) {
            MembershipSurvey.Leader leader = survey.leader(keyspace.clusterId());
            MembershipReport.Running replica = report.replicas().get(keyspace.clusterId());
            if (leader == null) {
                if (!isBroken(keyspace)) {
                    leaderless.add(keyspace);
                }
            } else if (replica == null || !survey.hasCaughtUp(leader, replica.id())) {
                behind.add(keyspace);
            }
        }
        return objection(
                behind, "member " + name(cluster, memberId) + " has not caught up in ", leaderless);
    }

    /** Returns the keyspaces that may still have a leaving member's replica in their groups. */
    List<Keyspace> remaining(long memberId) {
        return catalog.keyspaces().stream()
                .filter(keyspace -> keyspace.state() != Keyspace.State.DELETED)
                .filter(keyspace -> !keyspace.isOrphan() && mayStillHave(keyspace, memberId))
                .toList();
    }

    private boolean mayStillHave(Keyspace keyspace, long memberId) {
        MembershipSurvey.Leader leader = survey.leader(keyspace.clusterId());
        if (leader == null) {
            return keyspace.state() == Keyspace.State.ACTIVE && mayVote(memberId, keyspace);
        }
        // A leader that does not know that the member is leaving could add it again.
        return !leader.member().leaving().contains(memberId)
                || leader.view().isChanging()
                || Stream.concat(leader.view().voters().stream(), leader.view().learners().stream())
                        .anyMatch(id -> ReplicaIds.isOn(id, memberId));
    }

    private boolean mayVote(long memberId, Keyspace keyspace) {
        ClusterMember member = cluster.members().get(memberId);
        return member != null
                && !member.isLearner()
                && keyspace.assignments().containsKey(memberId);
    }

    /**
     * Whether the keyspace may have been deleted without this member's knowledge. A damaged member
     * applies no entries, so it may have missed a deletion. When it checks its own removal for a
     * repair, that keyspace would otherwise object for ever. The member that removes it checks
     * again, with a current catalog.
     */
    private boolean mayBeDeleted(long memberId, Keyspace keyspace) {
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

    private boolean works(MembershipSurvey.Leader leader, long replicaId, Set<Long> absent) {
        return survey.hasCaughtUp(leader, replicaId) && !isOnAny(replicaId, absent);
    }

    private static boolean isOnAny(long replicaId, Set<Long> memberIds) {
        return memberIds.stream().anyMatch(id -> ReplicaIds.isOn(replicaId, id));
    }

    private List<Keyspace> active() {
        return catalog.keyspaces().stream()
                .filter(keyspace -> keyspace.state() == Keyspace.State.ACTIVE)
                .filter(keyspace -> !keyspace.isOrphan())
                .toList();
    }

    private static @Nullable String objection(
            List<Keyspace> affected, String why, List<Keyspace> leaderless) {
        List<String> parts = new ArrayList<>();
        if (!affected.isEmpty()) {
            parts.add(why + names(affected));
        }
        if (!leaderless.isEmpty()) {
            parts.add(
                    "there is no leader in "
                            + names(leaderless)
                            + "; restore or delete a keyspace that is broken for good");
        }
        return parts.isEmpty() ? null : String.join("; ", parts);
    }

    static String names(List<Keyspace> keyspaces) {
        List<String> names = keyspaces.stream().map(Keyspace::name).distinct().sorted().toList();
        int shown = Math.min(names.size(), NAMES_MAX);
        return (names.size() == 1 ? "keyspace " : "keyspaces ")
                + String.join(", ", names.subList(0, shown))
                + (shown < names.size() ? " and " + (names.size() - shown) + " more" : "");
    }

    /** A member's name, or its ID if it has none. */
    static String name(ClusterView cluster, long memberId) {
        ClusterMember member = cluster.members().get(memberId);
        return member == null || member.name().isEmpty() ? MemberIds.text(memberId) : member.name();
    }
}
