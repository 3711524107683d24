package dev.plinth.server.clients.fair;

import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.walio.io.Clock;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Refuses a part of a store's writes during an overload, so that the others are served before their
 * deadlines. Otherwise each write waits so long that its caller has gone when it is applied.
 *
 * <p>A long queue alone is harmless, as in a burst or with many clients that each wait for their
 * response. So nothing is refused until many writes have been <em>late</em> for some time, although
 * the store kept applying entries. A write is late if it ends without a result after a long wait.
 * The shedder is then <em>armed</em>, and refuses a write whose expected wait exceeds a share of
 * its timeout. That share grows while few writes are late, so a load that can be served in time is
 * soon admitted in full again.
 *
 * <p>Any thread. Unless it is armed, a write that is served costs two atomic additions.
 */
public final class LoadShedder {
    /** Late and served writes are compared in windows of at least this length. */
    private static final long WINDOW_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** A longer window had a pause in its late writes, or the whole process stood still. */
    private static final long WINDOW_NANOS_MAX = TimeUnit.SECONDS.toNanos(2);

    /** For how long a third of the writes must be late. Those of a burst have ended sooner. */
    public static final long ARMING_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * A window counts twice if this many writes arrive for each one that is applied. After a burst,
     * writes are late too, but the queue shrinks.
     */
    private static final double GROWING_QUEUE_RATIO = 1.5;

    /**
     * After an election or a stall of the disk, writes are late until the store has caught up. It
     * gets as much extra time for that as it stood still, up to this limit.
     */
    private static final long STALL_ALLOWANCE_NANOS_MAX = TimeUnit.SECONDS.toNanos(10);

    /** The shedder stays armed for this long after its last refusal. */
    private static final long ARMED_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** A caller that gives up sooner is impatient, and says nothing about the store. */
    private static final long LATE_WAIT_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(250);

    /** A window with fewer late writes shows no overload, whatever their share. */
    private static final int LATE_WRITES_MIN = 8;

    /** Nothing is refused while fewer writes wait, because batches need that many. */
    public static final int WAITING_MIN = 32;

    /** A connection with fewer waiting writes is not the cause, and gets no refusal. */
    static final int CONNECTION_WAITING_MIN = 8;

    /**
     * The share of its timeout that a write may be expected to wait, just after writes were late.
     * It is small because a call has also waited in the socket, for a time that is not known.
     */
    private static final double WAIT_SHARE_MIN = 0.3;

    private static final double WAIT_SHARE_GROWTH_PER_SECOND = 0.02;
    private static final long LOG_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final double NANOS_PER_SECOND = 1e9;

    private final Clock clock;
    private final LongSupplier appliedIndex;
    private final LongSupplier lastLeaderLossNanos;
    private final long timeoutNanosMax;
    private final Counter refusals;
    private final Log log;

    // The writes that wait are those that have entered, and were neither served nor withdrawn.
    private final AtomicLong entered = new AtomicLong();
    private final AtomicLong served = new AtomicLong();
    private final AtomicLong withdrawn = new AtomicLong();

    private final AtomicLong appliedWithoutCallerInWindow = new AtomicLong();

    private volatile boolean isArmed;

    // The rest is guarded by this object's lock.
    private long windowStartNanos;
    private long enteredBeforeWindow;
    private long servedBeforeWindow;
    private long indexBeforeWindow;
    private long lateInWindow;
    private double appliedPerSecond;
    private double waitShare = WAIT_SHARE_MIN;

    /**
     * For how long writes have been late, less the time in which they were not, or the store stood
     * still.
     */
    private long overloadNanos;

    private long armedUntilNanos;
    private long nextLogNanos;
    private long refusedSinceLog;

    /**
     * @param appliedIndex tells a store that is too slow from one that stands still
     * @param lastLeaderLossNanos the monotonic time of the last election, or Long.MIN_VALUE
     * @param timeoutNanosMax the member's own timeout for a write
     */
    public LoadShedder(
            Clock clock,
            LongSupplier appliedIndex,
            LongSupplier lastLeaderLossNanos,
            long timeoutNanosMax,
            Metrics metrics,
            Log log) {
        this.clock = clock;
        this.appliedIndex = appliedIndex;
        this.lastLeaderLossNanos = lastLeaderLossNanos;
        this.timeoutNanosMax = timeoutNanosMax;
        this.refusals =
                metrics.counter(
                        "plinth_overload_refusals_total",
                        "Writes that were refused so that others are served in time.");
        this.log = log;
        this.windowStartNanos = clock.monotonicNanos();
        this.nextLogNanos = windowStartNanos;
    }

    /** Counts a write that waits for the member, and not for its client or a rate limit. */
    public void enter() {
        entered.incrementAndGet();
    }

    /** Ends the wait of a write that has its result. */
    public void leaveServed() {
        served.incrementAndGet();
    }

    /** Ends the wait of a write that has no result, or that now waits for something else. */
    public void withdraw() {
        withdrawn.incrementAndGet();
    }

    /**
     * Counts a write that was applied after it had been withdrawn. It shows how fast the store is,
     * even while no write is in time.
     */
    public void recordAppliedWithoutCaller() {
        appliedWithoutCallerInWindow.incrementAndGet();
    }

    /** Records that a write has ended without a result, so long after its arrival. */
    public void recordUnserved(long waitedNanos) {
        if (waitedNanos >= LATE_WAIT_NANOS_MIN) {
            synchronized (this) {
                endWindowIfDue(clock.monotonicNanos());
                lateInWindow++;
            }
        }
    }

    /** Whether {@link #admits} may be false. */
    public boolean isArmed() {
        return isArmed;
    }

    /**
     * Whether to serve a new write. If it is then refused, call {@link #recordRefusal}.
     *
     * @param timeoutNanos the time until its deadline
     * @param connectionWaiting how many writes of its connection wait
     */
    public synchronized boolean admits(long timeoutNanos, int connectionWaiting) {
        endWindowIfDue(clock.monotonicNanos());
        long waiting = waiting();
        double allowedSeconds =
                waitShare * Math.min(timeoutNanos, timeoutNanosMax) / NANOS_PER_SECOND;
        return !isArmed
                || connectionWaiting < CONNECTION_WAITING_MIN
                || waiting < Math.max(WAITING_MIN, allowedSeconds * appliedPerSecond);
    }

    public synchronized void recordRefusal() {
        long now = clock.monotonicNanos();
        armedUntilNanos = now + ARMED_NANOS;
        refusals.increment();
        refusedSinceLog++;
        if (now - nextLogNanos >= 0) {
            log.warn(
                    "refusing writes because of an overload",
                    "refused",
                    refusedSinceLog,
                    "waiting",
                    waiting(),
                    "applied-per-second",
                    Math.round(appliedPerSecond));
            refusedSinceLog = 0;
            nextLogNanos = now + LOG_INTERVAL_NANOS;
        }
    }

    long waiting() {
        return entered.get() - served.get() - withdrawn.get();
    }

    /**
     * A leader that was replaced because its process stood still has counted no window meanwhile.
     * It finds the writes of that time in its sockets, and needs as long to catch up as the others.
     */
    private boolean followsElection(long now) {
        long lossNanos = lastLeaderLossNanos.getAsLong();
        return lossNanos != Long.MIN_VALUE && now - lossNanos < STALL_ALLOWANCE_NANOS_MAX;
    }

    private void endWindowIfDue(long now) {
        long nanos = now - windowStartNanos;
        if (nanos < WINDOW_NANOS) {
            return;
        }
        long servedInWindow = served.get() - servedBeforeWindow;
        long enteredInWindow = entered.get() - enteredBeforeWindow;
        long appliedInWindow = servedInWindow + appliedWithoutCallerInWindow.getAndSet(0);
        long index = appliedIndex.getAsLong();
        double seconds = nanos / NANOS_PER_SECOND;
        appliedPerSecond = (appliedPerSecond + appliedInWindow / seconds) / 2;
        waitShare = Math.min(1, waitShare + WAIT_SHARE_GROWTH_PER_SECOND * seconds);
        if (servedInWindow > 2 * lateInWindow || nanos > WINDOW_NANOS_MAX) {
            // Results come in batches, so a single good window does not end an overload.
            overloadNanos = Math.max(0, overloadNanos - nanos);
        } else if (index == indexBeforeWindow) {
            overloadNanos = Math.max(-STALL_ALLOWANCE_NANOS_MAX, overloadNanos - nanos);
        } else if (lateInWindow >= LATE_WRITES_MIN) {
            boolean isGrowing = enteredInWindow > GROWING_QUEUE_RATIO * appliedInWindow;
            overloadNanos = Math.min(ARMING_NANOS, overloadNanos + (isGrowing ? 2 : 1) * nanos);
            waitShare = WAIT_SHARE_MIN;
            if (overloadNanos == ARMING_NANOS && (isArmed || !followsElection(now))) {
                armedUntilNanos = now + ARMED_NANOS;
                isArmed = true;
            }
        }
        if (now - armedUntilNanos >= 0) {
            isArmed = false;
        }
        windowStartNanos = now;
        enteredBeforeWindow += enteredInWindow;
        servedBeforeWindow += servedInWindow;
        indexBeforeWindow = index;
        lateInWindow = 0;
    }
}
