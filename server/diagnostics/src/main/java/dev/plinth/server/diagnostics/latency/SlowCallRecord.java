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
 * <p>A fast call costs one increment. One among the slowest 3 % of the recent ones also has its
 * stages looked up, after its response, while the time line still has them. The rest is done once a
 * second, in {@link #turn}. A thread that serves calls never waits for the lock.
 */
public final class SlowCallRecord implements SlowCallRecorder {
    /** The pause between two turns. */
    public static final long TURN_NANOS = 1_000_000_000L;

    /**
     * After this many picks in a turn, only every second slow call is picked, and so on. Calls
     * whose durations differ by a factor of two are counted separately, so that rare long calls are
     * not lost among the others.
     */
    static final int PICKS_PER_STEP = 16;

    /**
     * The share of the calls that are examined. It is more than the 1 % that is reported, because
     * the threshold for slow calls adapts with a delay.
     */
    private static final double EXAMINED_SHARE = 0.03;

    /** How many earlier calls count for that threshold, beside those of the last turn. */
    private static final int REMEMBERED_CALLS = 200;

    /** How often the lines of the log may ask for a fresh sample. */
    private static final long SAMPLE_GAP_NANOS = 50_000_000;

    private record Pick(Stages stages, int weight) {}

    private final Timeline timeline;
    private final Probes probes;
    private final Clock clock;
    private final Log log;
    private final Overlaps overlaps;
    private final AtomicIntegerArray counts = new AtomicIntegerArray(Durations.BUCKETS);
    private final AtomicIntegerArray slowCounts =
            new AtomicIntegerArray(Durations.BUCKETS / Durations.STEPS);
    private final Queue<Pick> picks = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean hasFailed = new AtomicBoolean();
    private volatile long slowNanos;

    /** Guards the probes, and the fields below. */
    private final ReentrantLock lock = new ReentrantLock();

    private final Durations recent = new Durations();
    private final CallHistory history;
    private long collectedNanos;
    private long sampledNanos;
    private long dueNanos;
    private boolean hasTurned;

    /** A record for a member in this process. */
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
        if (end - start >= slowNanos) {
            pick(start, begun, found, end, isOk);
        }
    }

    private void pick(long start, long begun, long found, long end, boolean isOk) {
        int number = slowCounts.getAndIncrement(Durations.bucket(end - start) / Durations.STEPS);
        int weight = Integer.highestOneBit(number / PICKS_PER_STEP + 1);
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
            failed(fault);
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
                        probes.sample(overlaps, sampledNanos, /* isLeisurely= */ false);
                    }
                } finally {
                    lock.unlock();
                }
            }
            return overlaps.describe(stages);
        } catch (RuntimeException fault) {
            failed(fault);
            return Cause.UNEXPLAINED.text();
        }
    }

    /**
     * Logs the first fault instead of throwing it. The caller may be the apply loop, which an
     * exception would stop.
     */
    private void failed(RuntimeException fault) {
        if (!hasFailed.getAndSet(true)) {
            log.error("cannot examine a slow call", fault);
        }
    }

    /** Call this {@link #TURN_NANOS} after the last turn has ended. A delay counts as a stall. */
    public void turn() {
        long now = clock.monotonicNanos();
        lock.lock();
        try {
            if (hasTurned && now - dueNanos >= Timeline.LATE_NANOS) {
                overlaps.lateTurns.end(TURN_NANOS, now);
            }
            overlaps.lateTurns.cancel();
            collect();
        } catch (RuntimeException fault) {
            failed(fault);
        } finally {
            hasTurned = true;
            dueNanos = clock.monotonicNanos() + TURN_NANOS;
            overlaps.lateTurns.begin(dueNanos);
            lock.unlock();
        }
    }

    /** The slowest calls of the last seconds. Not for a thread that calls wait for. */
    public SlowCallReport report(int seconds) {
        lock.lock();
        try {
            collect();
            return history.report(seconds, collectedNanos);
        } finally {
            lock.unlock();
        }
    }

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
        // An idle member samples seldom, only to have a start for the next call's interval.
        if (!isIdle || !hasTurned || collectedNanos - sampledNanos >= CallHistory.SLICE_NANOS) {
            sampledNanos = collectedNanos;
            probes.sample(overlaps, sampledNanos, /* isLeisurely= */ true);
        }
        if (isIdle) {
            return;
        }
        List<Verdict> verdicts = new ArrayList<>();
        for (Pick pick : picked) {
            verdicts.add(overlaps.judge(pick.stages(), pick.weight()));
        }
        history.add(fromNanos, collectedNanos, fresh, verdicts, overlaps);
        adaptLimit(fresh);
    }

    /**
     * Adapts the threshold from which a call counts as slow. It falls at once and rises slowly, so
     * that one bad second does not hide the slow calls of the next seconds.
     */
    private void adaptLimit(Durations fresh) {
        recent.fadeTo(REMEMBERED_CALLS);
        recent.add(fresh);
        long next =
                Math.min(recent.slowestNanos(EXAMINED_SHARE), fresh.slowestNanos(EXAMINED_SHARE));
        long before = slowNanos;
        slowNanos = before == 0 ? next : Math.min(next, before + before / 2);
    }
}
