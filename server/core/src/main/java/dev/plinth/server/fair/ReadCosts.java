package dev.plinth.server.fair;

import java.util.Arrays;

/**
 * Estimates what a connection's next long read will cost.
 *
 * <p>A read is timed by the clock, so a garbage collection or a busy core can make it look a
 * hundred times as costly. If the estimate followed that, equal connections would seem uneven, and
 * the {@link ContentionDetector} would slow them all. So the estimate uses the quickest of the last
 * reads. The time that a read takes beyond that becomes a debt, and a small part of the debt is
 * added to each later estimate. So costly reads among cheap ones are not free.
 *
 * <p>Any thread may call this class. It has no lock, since a lost update does no harm.
 */
final class ReadCosts {
    private static final int SAMPLES = 8;

    /** Each read pays off one of this many parts of the debt. */
    private static final int DEBT_PARTS = 256;

    /**
     * Without contention, excess time up to this is attributed to a stall of the process, and adds
     * no debt.
     */
    private static final long STALL_NANOS_MAX = 50_000_000;

    /**
     * The largest debt without contention. It is enough to get a flood noticed, but a connection
     * does not pay for long for what it has used alone.
     */
    private static final long UNCONTENDED_DEBT_NANOS_MAX = 100_000_000;

    private static final long UNKNOWN_NANOS = Costs.UNKNOWN * Costs.NANOS_PER_UNIT;

    private final long[] times = new long[SAMPLES];
    private int oldest;
    private long quickestNanos = UNKNOWN_NANOS;
    private long debtNanos;
    private long usualBytes;

    ReadCosts() {
        Arrays.fill(times, UNKNOWN_NANOS);
    }

    /** The estimated cost of the next read. */
    long next() {
        return Costs.ofRead(usualBytes, quickestNanos + debtNanos / DEBT_PARTS);
    }

    /** Records the size of a read's response, and the read's duration. */
    void add(long bytes, long nanos, boolean isContended) {
        // This is a moving average, in which the newest response weighs a quarter.
        usualBytes += (bytes - usualBytes) / 4;
        long excess = nanos - quickestNanos;
        long owed = isContended || excess > STALL_NANOS_MAX ? excess : 0;
        long debtMax = isContended ? Long.MAX_VALUE : UNCONTENDED_DEBT_NANOS_MAX;
        debtNanos = Math.clamp(debtNanos - debtNanos / DEBT_PARTS + owed, 0, debtMax);
        int index = oldest;
        times[index] = nanos;
        oldest = (index + 1) % SAMPLES;
        long quickest = nanos;
        for (long time : times) {
            quickest = Math.min(quickest, time);
        }
        quickestNanos = quickest;
    }
}
