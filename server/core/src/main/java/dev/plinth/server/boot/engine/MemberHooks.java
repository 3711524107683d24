package dev.plinth.server.boot.engine;

import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.state.cluster.ClusterVersionMetric;
import dev.plinth.server.state.cluster.MemberVersion;
import dev.plinth.server.state.storage.FormerVersion;
import dev.plinth.server.state.storage.StorageVersionMonitor;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;

/** What a member does when its raft loop, log writer or apply loop reports an event. */
final class MemberHooks implements Consensus.Hooks {
    private final Lessor lessor;
    private final MemberVersion version;
    private final FormerVersion formerVersion;
    private final StorageVersionMonitor storageVersion;
    private final ClusterVersionMetric clusterVersion;
    private final Counter leaderChanges;
    private final Counter lateHeartbeats;
    private final Clock clock;
    private final Log log;
    private final Runnable removal;

    /**
     * Creates the hooks of a member.
     *
     * @param removal runs when this member was removed from the cluster
     */
    MemberHooks(
            Engine engine,
            StorageVersionMonitor storageVersion,
            ClusterVersionMetric clusterVersion,
            MemberContext context,
            Runnable removal) {
        Metrics metrics = context.metrics();
        this.clusterVersion = clusterVersion;
        this.lessor = engine.lessor();
        this.version = engine.version();
        this.formerVersion = new FormerVersion(context.disk(), context.dir(), context.log());
        this.storageVersion = storageVersion;
        this.leaderChanges =
                metrics.counter(
                        "etcd_server_leader_changes_seen_total",
                        "The number of leader changes seen.");
        this.lateHeartbeats =
                metrics.counter(
                        "etcd_server_heartbeat_send_failures_total",
                        "The total number of leader heartbeat send failures (likely overloaded from"
                                + " slow disk).");
        this.clock = context.clock();
        this.log = context.log();
        this.removal = removal;
    }

    @Override
    public void leadershipBegun(long term, long extendNanos) {
        lessor.promote(term, extendNanos, clock.monotonicNanos());
    }

    @Override
    public void leadershipLost(long term) {
        lessor.demote(term);
    }

    @Override
    public void leaderChanged() {
        leaderChanges.increment();
    }

    @Override
    public void heartbeatLate() {
        lateHeartbeats.increment();
    }

    @Override
    public void batchApplied() {
        // The entries may have changed the cluster version. Update what depends on it: the record
        // of a downgrade, the database's storage version, and the metric.
        formerVersion.follow(version);
        storageVersion.follow();
        clusterVersion.follow();
    }

    @Override
    public void removedFromCluster() {
        removal.run();
    }

    @Override
    public void synced(long nanos, boolean isSlow) {
        if (isSlow) {
            log.warn(
                    "slow fdatasync",
                    "took",
                    GoDuration.format(nanos),
                    "expected-duration",
                    "1s",
                    "remedy",
                    "put the log on a separate disk (--wal-dir); plinth disk bench measures what"
                            + " it is worth");
        }
    }
}
