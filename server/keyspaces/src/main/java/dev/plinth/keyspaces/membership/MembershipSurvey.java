package dev.plinth.keyspaces.membership;

import dev.plinth.keyspaces.catalog.ReplicaIds;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What the connected members say about all their replicas, at about one time. A change of the
 * cluster concerns every group, so one report has them all. It wakes none of them, and therefore
 * cannot show that a quiescent replica hangs.
 *
 * @param reports by member ID, with this member's own; lacks those that are silent
 */
record MembershipSurvey(Map<Long, MembershipReport> reports) {
    /** A group's leader, and the member that it is on. */
    record Leader(
            long clusterId,
            long id,
            long term,
            MembershipReport.Led view,
            MembershipReport member) {}

    /** Null if no member leads the group in the latest term that any of them knows. */
    @Nullable Leader leader(long clusterId) {
        Leader leader = null;
        long latest = 0;
        for (MembershipReport report : reports.values()) {
            MembershipReport.Running replica = report.replicas().get(clusterId);
            if (replica != null && replica.term() >= latest) {
                latest = replica.term();
                if (replica.led() != null) {
                    leader = new Leader(clusterId, replica.id(), latest, replica.led(), report);
                }
            }
        }
        return leader != null && leader.term() == latest ? leader : null;
    }

    /** Whether a replica runs on a member that stays, follows this leader, and has caught up. */
    boolean hasCaughtUp(Leader leader, long replicaId) {
        MembershipReport.Running replica = staying(leader.clusterId(), replicaId);
        return replica != null
                && replica.term() == leader.term()
                && replica.leaderId() == leader.id()
                && leader.view().caughtUp().contains(replicaId);
    }

    /** What a replica reports; null unless it runs on a member that is not stopping. */
    MembershipReport.@Nullable Running staying(long clusterId, long replicaId) {
        MembershipReport report = reportOf(replicaId);
        MembershipReport.Running replica =
                report == null || report.isStopping() ? null : report.replicas().get(clusterId);
        return replica != null && replica.id() == replicaId ? replica : null;
    }

    /** The report of the member that a replica is on; null if that is silent. */
    @Nullable MembershipReport reportOf(long replicaId) {
        for (MembershipReport report : reports.values()) {
            if (ReplicaIds.isOn(replicaId, report.memberId())) {
                return report;
            }
        }
        return null;
    }
}
