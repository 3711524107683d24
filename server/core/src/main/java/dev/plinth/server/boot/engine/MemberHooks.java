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
    private final FormerVersion downgradeRecord;
    private final StorageVersionMonitor storageVersionMonitor;
    private final ClusterVersionMetric clusterVersionMetric;
    private final Counter leaderChanges;
    private final Counter lateHeartbeats;
    private final Clock clock;
    private final Log log;
    private final Runnable onRemoved;

    /**
     * Creates the hooks of a member.
     *
     * @param onRemoved runs when this member was removed from the cluster
     */
    MemberHooks(
            OpenedStorage engine,
            StorageVersionMonitor storageVersionMonitor,
            ClusterVersionMetric clusterVersionMetric,
            MemberContext context,
            Runnable onRemoved) {
        Metrics metrics = context.metrics();
        this.clusterVersionMetric = clusterVersionMetric;
        this.lessor = engine.lessor();
        this.version = engine.version();
        this.downgradeRecord = new FormerVersion(context.disk(), context.dir(), context.log());
        this.storageVersionMonitor = storageVersionMonitor;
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
        this.onRemoved = onRemoved;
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
        downgradeRecord.recordIfDowngrading(version);
        storageVersionMonitor.updateIfChanged();
        clusterVersionMetric.update();
    }

    @Override
    public void removedFromCluster() {
        onRemoved.run();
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
