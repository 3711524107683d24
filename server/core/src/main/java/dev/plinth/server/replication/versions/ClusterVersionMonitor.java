package dev.plinth.server.replication.versions;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.membershippb.ClusterVersionSetRequest;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.cluster.Versions;
import dev.plinth.server.state.result.RefusedException;
import org.jspecify.annotations.Nullable;

/**
 * On the leader, raises the cluster version to the highest one that all members support. Only a
 * downgrade lowers it, to the downgrade's target.
 */
public final class ClusterVersionMonitor {
    /** The first cluster version, if some members do not respond yet. */
    private static final String UNDECIDED = "3.0.0";

    private final LocalMember member;
    private final InternalProposer proposals;
    private final MemberVersionPoller releases;
    private final Log log;
    private volatile boolean isUnderWay;

    /**
     * @param releases knows the members' versions
     */
    public ClusterVersionMonitor(LocalMember member, MemberVersionPoller releases, Log log) {
        this.member = member;
        this.proposals = new InternalProposer(member);
        this.releases = releases;
        this.log = log;
    }

    /** Proposes a new version if necessary. */
    public void turn() {
        if (isUnderWay || member.leaderId() != member.memberId()) {
            return;
        }
        String wanted = wanted();
        if (wanted == null) {
            return;
        }
        isUnderWay = true;
        if (member.clusterVersion() == null) {
            log.info(
                    "setting up initial cluster version using v3 API",
                    "cluster-version",
                    Versions.minor(wanted));
        }
        proposals.propose(
                InternalRaftRequest.CLUSTER_VERSION_SET_FIELD_NUMBER,
                ClusterVersionSetRequest.newBuilder().setVer(wanted).build(),
                refusal -> ended(wanted, refusal));
    }

    /** The cluster version to propose now; null if there is nothing to propose. */
    private @Nullable String wanted() {
        MemberVersionPoller.Round known = releases.round();
        if (known == null) {
            return null;
        }
        String current = member.clusterVersion();
        String lowest = known.lowest();
        if (current == null) {
            return lowest == null ? UNDECIDED : lowest;
        }
        if (lowest == null) {
            return null;
        }
        String target = member.downgradeTarget();
        if (target != null) {
            return loweredTo(target, current, lowest);
        }
        return Versions.compare(current, lowest) < 0 ? lowest : null;
    }

    /**
     * Returns the downgrade's target if it is one minor version below the current cluster version
     * and all members support it; otherwise null. Some members may already run the target version.
     */
    private @Nullable String loweredTo(String target, String current, String lowest) {
        boolean isReachable =
                Versions.isOneMinorBelow(target, current) && Versions.compare(target, lowest) <= 0;
        return isReachable ? target : null;
    }

    private void ended(String version, @Nullable RefusedException refusal) {
        isUnderWay = false;
        if (refusal == null) {
            log.info("cluster version is updated", "cluster-version", Versions.minor(version));
        } else {
            log.warn(
                    "failed to update cluster version",
                    "new-cluster-version",
                    version,
                    "error",
                    refusal.error().toString());
        }
    }
}
