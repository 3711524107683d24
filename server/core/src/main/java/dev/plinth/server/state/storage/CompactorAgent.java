package dev.plinth.server.state.storage;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.timeline.SpanRing;
import dev.plinth.walio.io.Clock;

/**
 * The agent of the thread {@code compactor}. It runs the steps of compactions and measures them:
 * how long each step blocked others, how many entries were deleted, the total duration, and the end
 * of the last compaction. Only the compactor's thread may use this class.
 */
public final class CompactorAgent implements Agent {
    private static final double NANOS_PER_MILLI = 1e6;
    private static final long MILLIS_PER_SECOND = 1000;
    private static final long NOT_RUNNING = -1;
    private static final long SLEEP_NANOS_MAX = 10_000_000;

    /**
     * The sleep while no compaction is pending. It can be long, because a new compaction wakes the
     * thread. The rare idle turns let the compactor abort responses that have pinned an old state
     * of the store for too long.
     */
    private static final long IDLE_SLEEP_NANOS = 30_000_000_000L;

    private final KeyValueStore store;
    private final Clock clock;
    private final SpanRing stepSpans;
    private final Histogram pauseMillis;
    private final Histogram indexPauseMillis;
    private final Histogram totalMillis;
    private final Gauge lastEndUnixSeconds;

    /** When the running compaction made its first step; {@link #NOT_RUNNING} if none is running. */
    private long startNanos = NOT_RUNNING;

    public CompactorAgent(KeyValueStore store, Clock clock, SpanRing stepSpans, Metrics metrics) {
        this.store = store;
        this.clock = clock;
        this.stepSpans = stepSpans;
        pauseMillis =
                metrics.histogram(
                        "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
                        "Bucketed histogram of db compaction pause duration.",
                        Buckets.doubling(1, 13));
        indexPauseMillis =
                metrics.histogram(
                        "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
                        "Bucketed histogram of index compaction pause duration.",
                        Buckets.doubling(0.5, 14));
        metrics.counter(
                "etcd_debugging_mvcc_db_compaction_keys_total",
                "Total number of db keys compacted.",
                store.compactor()::deletedEntries);
        totalMillis =
                metrics.histogram(
                        "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
                        "Bucketed histogram of db compaction total duration.",
                        Buckets.doubling(100, 14));
        lastEndUnixSeconds =
                metrics.gauge(
                        "etcd_debugging_mvcc_db_compaction_last",
                        "The unix time of the last db compaction. Resets to 0 on start.");
    }

    @Override
    public String name() {
        return "compactor";
    }

    @Override
    public long idleNanosMax() {
        if (areAllCompactionsDone()) {
            return IDLE_SLEEP_NANOS;
        }
        return startNanos == NOT_RUNNING
                ? SLEEP_NANOS_MAX
                : Math.min(SLEEP_NANOS_MAX, store.compactor().pauseNanos());
    }

    private boolean areAllCompactionsDone() {
        return store.compactionBarrier().toCompletableFuture().isDone();
    }

    /** Runs a step if one is due. */
    @Override
    public int doWork() {
        stepSpans.begin(clock.monotonicNanos());
        int workCount = step();
        stepSpans.endOrCancel(workCount > 0, clock.monotonicNanos());
        return workCount;
    }

    private int step() {
        // This thread also saves the key index to disk. That does not count as a compaction.
        if (store.compactor().saveIndexStep()) {
            return 1;
        }
        long nowNanos = clock.monotonicNanos();
        boolean isIndexStep = store.compactor().isIndexNext();
        int workCount = store.compactor().doWork(nowNanos);
        if (workCount == 0) {
            return 0;
        }
        if (startNanos == NOT_RUNNING) {
            startNanos = nowNanos;
        }
        long end = clock.monotonicNanos();
        (isIndexStep ? indexPauseMillis : pauseMillis).observe((end - nowNanos) / NANOS_PER_MILLI);
        if (areAllCompactionsDone()) {
            totalMillis.observe((end - startNanos) / NANOS_PER_MILLI);
            lastEndUnixSeconds.set(clock.wallMillis() / MILLIS_PER_SECOND);
            startNanos = NOT_RUNNING;
        }
        return workCount;
    }
}
