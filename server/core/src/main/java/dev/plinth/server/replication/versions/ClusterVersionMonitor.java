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
    private static final String FALLBACK_VERSION = "3.0.0";

    private final LocalMember member;
    private final InternalProposer proposer;
    private final MemberVersionPoller versionPoller;
    private final Log log;
    private volatile boolean isProposing;

    /**
     * @param versionPoller knows the members' versions
     */
    public ClusterVersionMonitor(LocalMember member, MemberVersionPoller versionPoller, Log log) {
        this.member = member;
        this.proposer = new InternalProposer(member);
        this.versionPoller = versionPoller;
        this.log = log;
    }

    /** Proposes a new version if necessary. */
    public void proposeIfNeeded() {
        if (isProposing || member.leaderId() != member.memberId()) {
            return;
        }
        String wanted = versionToPropose();
        if (wanted == null) {
            return;
        }
        isProposing = true;
        if (member.clusterVersion() == null) {
            log.info(
                    "setting up initial cluster version using v3 API",
                    "cluster-version",
                    Versions.majorMinor(wanted));
        }
        proposer.propose(
                InternalRaftRequest.CLUSTER_VERSION_SET_FIELD_NUMBER,
                ClusterVersionSetRequest.newBuilder().setVer(wanted).build(),
                refusal -> onProposalResult(wanted, refusal));
    }

    /** The cluster version to propose now; null if there is nothing to propose. */
    private @Nullable String versionToPropose() {
        MemberVersionPoller.Round round = versionPoller.latestRound();
        if (round == null) {
            return null;
        }
        String current = member.clusterVersion();
        String lowest = round.lowestVersion();
        if (current == null) {
            return lowest == null ? FALLBACK_VERSION : lowest;
        }
        if (lowest == null) {
            return null;
        }
        String target = member.downgradeTarget();
        if (target != null) {
            return downgradeTargetIfValid(target, current, lowest);
        }
        return Versions.compare(current, lowest) < 0 ? lowest : null;
    }

    /**
     * Returns the downgrade's target if it is one minor version below the current cluster version
     * and all members support it; otherwise null. Some members may already run the target version.
     */
    private @Nullable String downgradeTargetIfValid(String target, String current, String lowest) {
        boolean isValid =
                Versions.isOneMinorBelow(target, current) && Versions.compare(target, lowest) <= 0;
        return isValid ? target : null;
    }

    private void onProposalResult(String version, @Nullable RefusedException refusal) {
        isProposing = false;
        if (refusal == null) {
            log.info("cluster version is updated", "cluster-version", Versions.majorMinor(version));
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
