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
public final class CompactionTimer implements Agent {
    private static final double NANOS_PER_MILLI = 1e6;
    private static final long SECOND_MILLIS = 1000;
    private static final long IDLE = -1;
    private static final long SLEEP_NANOS_MAX = 10_000_000;

    /**
     * The sleep while no compaction is pending. A new compaction wakes the thread, so it only needs
     * a rare turn, in which the compactor ends responses that have held an old state for too long.
     */
    private static final long IDLE_SLEEP_NANOS = 30_000_000_000L;

    private final KeyValueStore store;
    private final Clock clock;
    private final SpanRing steps;
    private final Histogram pauseMillis;
    private final Histogram indexPauseMillis;
    private final Histogram totalMillis;
    private final Gauge lastSeconds;

    /** When the running compaction made its first step; {@link #IDLE} if none is running. */
    private long startNanos = IDLE;

    public CompactionTimer(KeyValueStore store, Clock clock, SpanRing steps, Metrics metrics) {
        this.store = store;
        this.clock = clock;
        this.steps = steps;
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
        lastSeconds =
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
        return startNanos == IDLE
                ? SLEEP_NANOS_MAX
                : Math.min(SLEEP_NANOS_MAX, store.compactor().pauseNanos());
    }

    private boolean areAllCompactionsDone() {
        return store.compactionBarrier().toCompletableFuture().isDone();
    }

    /** Runs a step if one is due. */
    @Override
    public int doWork() {
        steps.begin(clock.monotonicNanos());
        int done = step();
        steps.endIf(done > 0, clock.monotonicNanos());
        return done;
    }

    private int step() {
        // This thread also saves the key index to disk. That does not count as a compaction.
        if (store.compactor().saveIndexStep()) {
            return 1;
        }
        long nowNanos = clock.monotonicNanos();
        boolean isIndexNext = store.compactor().isIndexNext();
        int done = store.compactor().doWork(nowNanos);
        if (done == 0) {
            return 0;
        }
        if (startNanos == IDLE) {
            startNanos = nowNanos;
        }
        long end = clock.monotonicNanos();
        (isIndexNext ? indexPauseMillis : pauseMillis).observe((end - nowNanos) / NANOS_PER_MILLI);
        if (areAllCompactionsDone()) {
            totalMillis.observe((end - startNanos) / NANOS_PER_MILLI);
            lastSeconds.set(clock.wallMillis() / SECOND_MILLIS);
            startNanos = IDLE;
        }
        return done;
    }
}
