package dev.plinth.keyspaces.membership;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The reports of the connected members about all their keyspace replicas, from about the same time.
 * Each report covers the raft groups of all keyspaces, because a change of the cluster's members
 * concerns them all. A survey wakes no idle group, and therefore cannot show that an idle replica
 * hangs.
 *
 * @param reports the reports by member ID, including this member's own. A member that has not
 *     answered is missing
 */
record MembershipSurvey(Map<Long, MembershipReport> reports) {
    /** A group's leader, and the member that it is on. */
    record Leader(
            long clusterId,
            long id,
            long term,
            MembershipReport.LeaderView view,
            MembershipReport memberReport) {}

    /**
     * Returns a group's leader in the latest reported term; null if no replica reports that it
     * leads in that term.
     */
    @Nullable Leader leader(long clusterId) {
        Leader leader = null;
        long latestTerm = 0;
        for (MembershipReport report : reports.values()) {
            MembershipReport.ReplicaStatus replica = report.replicas().get(clusterId);
            if (replica != null && replica.term() >= latestTerm) {
                latestTerm = replica.term();
                if (replica.led() != null) {
                    leader = new Leader(clusterId, replica.id(), latestTerm, replica.led(), report);
                }
            }
        }
        return leader != null && leader.term() == latestTerm ? leader : null;
    }

    /**
     * Whether a replica runs on a member that is not stopping, follows this leader, and has caught
     * up. On a stalled disk, it has not: the replica of an idle group lacks nothing yet, but could
     * not store the next entry.
     */
    boolean hasCaughtUp(Leader leader, long replicaId) {
        MembershipReport.ReplicaStatus replica = activeReplica(leader.clusterId(), replicaId);
        return replica != null
                && !isOnStalledDisk(replicaId)
                && replica.term() == leader.term()
                && replica.leaderId() == leader.id()
                && leader.view().caughtUp().contains(replicaId);
    }

    boolean isOnStalledDisk(long replicaId) {
        MembershipReport report = reportOf(replicaId);
        return report != null && report.isDiskStalled();
    }

    /** What a replica reports; null unless it runs on a member that is not stopping. */
    MembershipReport.@Nullable ReplicaStatus activeReplica(long clusterId, long replicaId) {
        MembershipReport report = reportOf(replicaId);
        MembershipReport.ReplicaStatus replica =
                report == null || report.isStopping() ? null : report.replicas().get(clusterId);
        return replica != null && replica.id() == replicaId ? replica : null;
    }

    /** The report of the member that a replica is on; null if that member has not answered. */
    @Nullable MembershipReport reportOf(long replicaId) {
        for (MembershipReport report : reports.values()) {
            if (ReplicaIds.isOnMember(replicaId, report.memberId())) {
                return report;
            }
        }
        return null;
    }
}
