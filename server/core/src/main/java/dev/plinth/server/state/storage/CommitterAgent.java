package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.Committer;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.timeline.Timeline;
import dev.plinth.walio.io.Clock;
import org.jspecify.annotations.Nullable;

/**
 * The agent of the thread {@code committer}, which writes the database file. It measures each turn,
 * which is one call of {@link #doWork}, using etcd's names for the phases of a commit. A flush
 * moves buffered changes into the database's pages, and a checkpoint makes these durable.
 */
public final class CommitterAgent implements Agent {
    private final BackendSlot slot;
    private final Clock clock;
    private final Timeline timeline;
    private final Histogram commitSeconds;
    private final Histogram rebalanceSeconds;
    private final Histogram spillSeconds;
    private final Histogram writeSeconds;

    /**
     * The backend whose rebalancing time was read last. A snapshot from the leader may replace it.
     */
    private @Nullable Backend lastMeasuredBackend;

    private long lastRebalanceTotalNanos;
    private Runnable wakeUp = () -> {};

    public CommitterAgent(BackendSlot slot, Clock clock, Timeline timeline, Metrics metrics) {
        this.slot = slot;
        this.clock = clock;
        this.timeline = timeline;
        commitSeconds =
                metrics.histogram(
                        "etcd_disk_backend_commit_duration_seconds",
                        "The latency distributions of commit called by backend.",
                        Buckets.SYNC_SECONDS);
        rebalanceSeconds =
                metrics.histogram(
                        "etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
                        "How long it took to merge pages that deletions had left small.",
                        Buckets.SYNC_SECONDS);
        spillSeconds =
                metrics.histogram(
                        "etcd_debugging_disk_backend_commit_spill_duration_seconds",
                        "How long it took to move buffered changes into pages.",
                        Buckets.SYNC_SECONDS);
        writeSeconds =
                metrics.histogram(
                        "etcd_debugging_disk_backend_commit_write_duration_seconds",
                        "How long it took to write and sync pages.",
                        Buckets.SYNC_SECONDS);
    }

    /** Sets the callback that wakes the thread. Call it before the thread starts. */
    public void onWork(Runnable wakeUp) {
        this.wakeUp = wakeUp;
        slot.onSwitch(wakeUp);
    }

    @Override
    public String name() {
        return "committer";
    }

    @Override
    public long idleNanosMax() {
        return slot.get().committer().idleNanosMax(clock.monotonicNanos());
    }

    /**
     * A late turn does no harm: the log has made the changes durable, and a full buffer wakes this
     * agent.
     */
    @Override
    public boolean mayBeLate() {
        return true;
    }

    @Override
    public int doWork() {
        long now = clock.monotonicNanos();
        Backend backend = slot.get();
        Committer committer = backend.committer();
        // Set the callback in each turn, because a leader's snapshot may have replaced the backend.
        committer.onWork(wakeUp);
        timeline.flushes().begin(now);
        int flushed = flush(committer, now);
        long flushEndNanos = clock.monotonicNanos();
        timeline.flushes().endOrCancel(flushed > 0, flushEndNanos);
        if (flushed > 0) {
            long rebalanceNanos = rebalanceNanosSinceLastCall(backend);
            rebalanceSeconds.observeNanos(rebalanceNanos);
            spillSeconds.observeNanos(Math.max(0, flushEndNanos - now - rebalanceNanos));
        }
        timeline.checkpoints().begin(flushEndNanos);
        int checkpoints = committer.doCheckpoints(now);
        if (checkpoints > 0) {
            // A checkpoint only writes and syncs, so both metrics get the same time.
            long tookNanos = clock.monotonicNanos() - flushEndNanos;
            commitSeconds.observeNanos(tookNanos);
            writeSeconds.observeNanos(tookNanos);
        }
        // doWriteBehind writes a few flushed pages ahead of their checkpoint.
        int writeSteps = checkpoints + committer.doWriteBehind();
        timeline.checkpoints().endOrCancel(writeSteps > 0, clock.monotonicNanos());
        return flushed + writeSteps;
    }

    private static int flush(Committer committer, long now) {
        try {
            return committer.doFlushes(now);
        } catch (DatabaseException.Corrupted _) {
            // The changes stay in memory and in the log, and the backend has recorded the damage.
            return 0;
        }
    }

    private long rebalanceNanosSinceLastCall(Backend backend) {
        long before = backend == lastMeasuredBackend ? lastRebalanceTotalNanos : 0;
        lastMeasuredBackend = backend;
        lastRebalanceTotalNanos = backend.rebalanceNanos();
        return lastRebalanceTotalNanos - before;
    }
}
