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
 * its time is split into stages. All other work is done once a second, in {@link #turn}. A thread
 * that serves calls never waits for the lock.
 */
public final class SlowCallRecord implements SlowCallRecorder {
    /** The pause between two turns. */
    public static final long TURN_NANOS = 1_000_000_000L;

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

    /** How many earlier calls count for that threshold, beside those of the last turn. */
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
     * The number of calls since the last {@link #collect}, for each bucket of {@link Durations}.
     */
    private final AtomicIntegerArray counts = new AtomicIntegerArray(Durations.BUCKETS);

    /**
     * The number of slow calls since the last {@link #collect}, for each doubling of the duration.
     */
    private final AtomicIntegerArray slowCounts =
            new AtomicIntegerArray(Durations.BUCKETS / Durations.STEPS);

    private final Queue<Pick> picks = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean hasFailed = new AtomicBoolean();
    private volatile long slowThresholdNanos;

    /** Guards the probes, and the fields below. */
    private final ReentrantLock lock = new ReentrantLock();

    private final Durations recent = new Durations();
    private final CallHistory history;
    private long collectedNanos;
    private long sampledNanos;
    private long dueNanos;
    private boolean hasTurned;

    /** Creates a record that samples the counters of this process. */
    public SlowCallRecord(Timeline timeline, Clock clock, Log log) {
        this(timeline, new ProcessProbes(clock), clock, log);
    }

    SlowCallRecord(Timeline timeline, Probes probes, Clock clock, Log log) {
        this.timeline = timeline;
        this.probes = probes;
        this.clock = clock;
        this.log = log;
        overlaps = new Overlaps(timeline);
        collectedNanos = clock.monotonicNanos();
        sampledNanos = collectedNanos;
        history = new CallHistory(collectedNanos);
    }

    @Override
    public void ended(long start, long begun, long found, long end, boolean isOk) {
        counts.incrementAndGet(Durations.bucket(end - start));
        if (end - start >= slowThresholdNanos) {
            pick(start, begun, found, end, isOk);
        }
    }

    /**
     * Picks a slow call, or skips it, as {@link #PICKS_PER_STEP} describes. {@link
     * SlowCallRecorder} explains the times.
     */
    private void pick(long start, long begun, long found, long end, boolean isOk) {
        int number = slowCounts.getAndIncrement(Durations.bucket(end - start) / Durations.STEPS);
        int weight = Integer.highestOneBit(number / PICKS_PER_STEP + 1);
        // The weight is only 0 or less if the counter has overflowed.
        if (weight <= 0 || number % weight != 0) {
            return;
        }
        try {
            picks.add(new Pick(Stages.of(timeline, start, begun, found, end, isOk), weight));
            if (lock.tryLock()) {
                try {
                    probes.catchPause(overlaps);
                } finally {
                    lock.unlock();
                }
            }
        } catch (RuntimeException fault) {
            logFirstFault(fault);
        }
    }

    @Override
    public String explain(long start, long begun, long found, long end, boolean isOk) {
        try {
            Stages stages = Stages.of(timeline, start, begun, found, end, isOk);
            if (lock.tryLock()) {
                try {
                    if (end - sampledNanos >= SAMPLE_GAP_NANOS) {
                        sampledNanos = clock.monotonicNanos();
                        probes.sample(overlaps, sampledNanos, /* isInBackground= */ false);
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
     * Examines the calls that have ended since the last turn. Call this {@link #TURN_NANOS} after
     * that turn has ended. A delay counts as a stall of the member.
     */
    public void turn() {
        long now = clock.monotonicNanos();
        lock.lock();
        try {
            // A span in lateTurns began when this turn was due. Keep it only if the turn is late.
            if (hasTurned && now - dueNanos >= Timeline.LATE_NANOS) {
                overlaps.lateTurns.end(/* value= */ TURN_NANOS, now);
            }
            overlaps.lateTurns.cancel();
            collect();
        } catch (RuntimeException fault) {
            logFirstFault(fault);
        } finally {
            hasTurned = true;
            dueNanos = clock.monotonicNanos() + TURN_NANOS;
            overlaps.lateTurns.begin(dueNanos);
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
            return history.report(seconds, collectedNanos);
        } finally {
            lock.unlock();
        }
    }

    /**
     * Takes a sample, finds the causes of the picked calls, and moves them and the counts into the
     * history.
     */
    private void collect() {
        Durations fresh = new Durations();
        for (int i = 0; i < Durations.BUCKETS; i++) {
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
        long fromNanos = collectedNanos;
        collectedNanos = clock.monotonicNanos();
        boolean isIdle = fresh.count() == 0 && picked.isEmpty();
        // An idle member samples seldom, only so that the interval in which the next call falls is
        // not too long.
        if (!isIdle || !hasTurned || collectedNanos - sampledNanos >= CallHistory.SLICE_NANOS) {
            sampledNanos = collectedNanos;
            probes.sample(overlaps, sampledNanos, /* isInBackground= */ true);
        }
        if (isIdle) {
            return;
        }
        List<Verdict> verdicts = new ArrayList<>();
        for (Pick pick : picked) {
            verdicts.add(overlaps.judge(pick.stages(), pick.weight()));
        }
        history.add(fromNanos, collectedNanos, fresh, verdicts, overlaps);
        adaptThreshold(fresh);
    }

    /**
     * Adapts the threshold from which a call counts as slow. It falls at once and rises slowly, so
     * that one bad second does not hide the slow calls of the next seconds.
     */
    private void adaptThreshold(Durations fresh) {
        recent.fadeTo(REMEMBERED_CALLS);
        recent.add(fresh);
        long next =
                Math.min(recent.slowestNanos(EXAMINED_SHARE), fresh.slowestNanos(EXAMINED_SHARE));
        long before = slowThresholdNanos;
        slowThresholdNanos = before == 0 ? next : Math.min(next, before + before / 2);
    }
}
