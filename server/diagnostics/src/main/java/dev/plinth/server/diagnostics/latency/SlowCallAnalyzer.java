package dev.plinth.server.diagnostics.latency;

import dev.plinth.server.diagnostics.latency.Overlaps.Verdict;
import dev.plinth.server.observability.Log;
import dev.plinth.server.timeline.SlowCallRecorder;
import dev.plinth.server.timeline.Timeline;
import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Finds and keeps the causes of a member's slowest calls, for {@code plinth ctl doctor} and the
 * log.
 *
 * <p>A fast call only increments a counter. A call among the slowest 3 % of the recent ones may
 * also be <em>picked</em>: right after its response, while the {@link Timeline} still has the data,
 * its time is split into stages. All other work is done in a <em>turn</em>, a call of {@link
 * #runTurn} once a second. A turn also takes a <em>sample</em>: the {@link Probes} read the
 * process's counters, such as the time spent in garbage collection. A thread that serves calls
 * never waits for the lock.
 */
public final class SlowCallAnalyzer implements SlowCallRecorder {
    /** The pause between two turns. */
    public static final long TURN_INTERVAL_NANOS = 1_000_000_000L;

    /**
     * After this many picks in a turn, only every second slow call is picked. After as many more,
     * only every fourth is, and so on. Calls whose durations differ by a factor of two are counted
     * separately, so that rare long calls are not lost among the others.
     */
    static final int PICKS_PER_STEP = 16;

    /**
     * The share of the calls that are examined. It is more than the 1 % that is reported, because
     * the threshold for slow calls adapts with a delay.
     */
    private static final double EXAMINED_SHARE = 0.03;

    /** That threshold is computed from the calls of the last turn, and this many earlier ones. */
    private static final int REMEMBERED_CALLS = 200;

    /** {@link #explain} only takes a new sample if the last one is at least this old. */
    private static final long SAMPLE_GAP_NANOS = 50_000_000;

    /** A picked call, which stands for {@code weight} slow calls. */
    private record Pick(Stages stages, int weight) {}

    private final Timeline timeline;
    private final Probes probes;
    private final Clock clock;
    private final Log log;
    private final Overlaps overlaps;

    /**
     * The number of calls since the last {@link #collect}, for each bucket of {@link
     * DurationHistogram}.
     */
    private final AtomicIntegerArray counts = new AtomicIntegerArray(DurationHistogram.BUCKETS);

    /**
     * The number of slow calls since the last {@link #collect}, for each doubling of the duration.
     */
    private final AtomicIntegerArray slowCounts =
            new AtomicIntegerArray(
                    DurationHistogram.BUCKETS / DurationHistogram.BUCKETS_PER_DOUBLING);

    private final Queue<Pick> picks = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean hasFailed = new AtomicBoolean();
    private volatile long slowThresholdNanos;

    /** Guards the probes, and the fields below. */
    private final ReentrantLock lock = new ReentrantLock();

    private final DurationHistogram recentDurations = new DurationHistogram();
    private final CallHistory history;
    private long lastCollectNanos;
    private long lastSampleNanos;
    private long nextTurnDueNanos;
    private boolean isFirstTurnDone;

    /** Creates an analyzer that samples the counters of this process. */
    public SlowCallAnalyzer(Timeline timeline, Clock clock, Log log) {
        this(timeline, new ProcessProbes(clock), clock, log);
    }

    SlowCallAnalyzer(Timeline timeline, Probes probes, Clock clock, Log log) {
        this.timeline = timeline;
        this.probes = probes;
        this.clock = clock;
        this.log = log;
        overlaps = new Overlaps(timeline);
        lastCollectNanos = clock.monotonicNanos();
        lastSampleNanos = lastCollectNanos;
        history = new CallHistory(lastCollectNanos);
    }

    @Override
    public void record(
            long startNanos, long admittedNanos, long readDoneNanos, long endNanos, boolean isOk) {
        counts.incrementAndGet(DurationHistogram.bucket(endNanos - startNanos));
        if (endNanos - startNanos >= slowThresholdNanos) {
            pickOrSkip(startNanos, admittedNanos, readDoneNanos, endNanos, isOk);
        }
    }

    /**
     * Picks a slow call, or skips it, as {@link #PICKS_PER_STEP} describes. {@link
     * SlowCallRecorder} explains the times.
     */
    private void pickOrSkip(
            long startNanos, long admittedNanos, long readDoneNanos, long endNanos, boolean isOk) {
        int earlierSlowCalls =
                slowCounts.getAndIncrement(
                        DurationHistogram.bucket(endNanos - startNanos)
                                / DurationHistogram.BUCKETS_PER_DOUBLING);
        int weight = Integer.highestOneBit(earlierSlowCalls / PICKS_PER_STEP + 1);
        // The weight is only 0 or less if the counter has overflowed.
        if (weight <= 0 || earlierSlowCalls % weight != 0) {
            return;
        }
        try {
            picks.add(
                    new Pick(
                            Stages.of(
                                    timeline,
                                    startNanos,
                                    admittedNanos,
                                    readDoneNanos,
                                    endNanos,
                                    isOk),
                            weight));
            if (lock.tryLock()) {
                try {
                    probes.recordGcPauseIfFrequent(overlaps);
                } finally {
                    lock.unlock();
                }
            }
        } catch (RuntimeException fault) {
            logFirstFault(fault);
        }
    }

    @Override
    public String explain(
            long startNanos, long admittedNanos, long readDoneNanos, long endNanos, boolean isOk) {
        try {
            Stages stages =
                    Stages.of(timeline, startNanos, admittedNanos, readDoneNanos, endNanos, isOk);
            if (lock.tryLock()) {
                try {
                    if (endNanos - lastSampleNanos >= SAMPLE_GAP_NANOS) {
                        lastSampleNanos = clock.monotonicNanos();
                        probes.sample(overlaps, lastSampleNanos, /* isInBackground= */ false);
                    }
                } finally {
                    lock.unlock();
                }
            }
            return overlaps.describe(stages);
        } catch (RuntimeException fault) {
            logFirstFault(fault);
            return Cause.UNEXPLAINED.text();
        }
    }

    /**
     * Logs the first fault instead of throwing it. The caller may be the apply loop, which an
     * exception would stop.
     */
    private void logFirstFault(RuntimeException fault) {
        if (!hasFailed.getAndSet(true)) {
            log.error("cannot examine a slow call", fault);
        }
    }

    /**
     * Examines the calls that have ended since the last turn. The next turn is due {@link
     * #TURN_INTERVAL_NANOS} after this one ends. Any further delay counts as a stall of the member.
     */
    public void runTurn() {
        long now = clock.monotonicNanos();
        lock.lock();
        try {
            // A span in lateTurns began when this turn was due. Keep it only if the turn is late.
            if (isFirstTurnDone && now - nextTurnDueNanos >= Timeline.LATE_NANOS) {
                overlaps.lateTurns.end(/* value= */ TURN_INTERVAL_NANOS, now);
            }
            overlaps.lateTurns.cancel();
            collect();
        } catch (RuntimeException fault) {
            logFirstFault(fault);
        } finally {
            isFirstTurnDone = true;
            nextTurnDueNanos = clock.monotonicNanos() + TURN_INTERVAL_NANOS;
            overlaps.lateTurns.begin(nextTurnDueNanos);
            lock.unlock();
        }
    }

    /**
     * Reports the slowest calls of the last {@code seconds} seconds. This waits for the lock, so do
     * not call it on a thread that serves calls.
     */
    public SlowCallReport report(int seconds) {
        lock.lock();
        try {
            collect();
            return history.report(seconds, lastCollectNanos);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Takes a sample, finds the causes of the picked calls, and moves them and the counts into the
     * history.
     */
    private void collect() {
        DurationHistogram fresh = new DurationHistogram();
        for (int i = 0; i < DurationHistogram.BUCKETS; i++) {
            if (counts.get(i) != 0) {
                fresh.add(i, counts.getAndSet(i, 0));
            }
        }
        List<Pick> picked = new ArrayList<>();
        for (Pick pick = picks.poll(); pick != null; pick = picks.poll()) {
            picked.add(pick);
        }
        for (int i = 0; i < slowCounts.length(); i++) {
            slowCounts.set(i, 0);
        }
        long fromNanos = lastCollectNanos;
        lastCollectNanos = clock.monotonicNanos();
        boolean isIdle = fresh.count() == 0 && picked.isEmpty();
        // An idle member still takes a rare sample. Otherwise the next call would fall into a very
        // long sampling interval.
        if (!isIdle
                || !isFirstTurnDone
                || lastCollectNanos - lastSampleNanos >= CallHistory.SLICE_NANOS) {
            lastSampleNanos = lastCollectNanos;
            probes.sample(overlaps, lastSampleNanos, /* isInBackground= */ true);
        }
        if (isIdle) {
            return;
        }
        List<Verdict> verdicts = new ArrayList<>();
        for (Pick pick : picked) {
            verdicts.add(overlaps.judge(pick.stages(), pick.weight()));
        }
        history.add(fromNanos, lastCollectNanos, fresh, verdicts, overlaps);
        adaptThreshold(fresh);
    }

    /**
     * Adapts the threshold from which a call counts as slow. It falls at once and rises slowly, so
     * that one bad second does not hide the slow calls of the next seconds.
     */
    private void adaptThreshold(DurationHistogram fresh) {
        recentDurations.decayTo(REMEMBERED_CALLS);
        recentDurations.add(fresh);
        long next =
                Math.min(
                        recentDurations.tailThresholdNanos(EXAMINED_SHARE),
                        fresh.tailThresholdNanos(EXAMINED_SHARE));
        long before = slowThresholdNanos;
        slowThresholdNanos = before == 0 ? next : Math.min(next, before + before / 2);
    }
}
