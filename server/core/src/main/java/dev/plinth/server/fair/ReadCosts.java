package dev.plinth.server.fair;

import java.util.Arrays;

/**
 * Estimates what a connection's next long read will cost.
 *
 * <p>A read is measured in elapsed time, so a garbage collection or a busy core can make it look a
 * hundred times as costly. If the estimate followed that, connections with the same load would seem
 * to differ, and the {@link ContentionDetector} would slow them all. So the estimate uses the
 * quickest of the last reads. The time that a read takes beyond that becomes a debt, and a small
 * part of the debt is added to each later estimate. So costly reads among cheap ones are not free.
 *
 * <p>Any thread may call this class. It has no lock, since a lost update does no harm.
 */
final class ReadCosts {
    private static final int SAMPLES = 8;

    /** Each read pays off {@code 1 / DEBT_PARTS} of the debt. */
    private static final int DEBT_PARTS = 256;

    /**
     * Without contention, excess time up to this is attributed to a stall of the process, and adds
     * no debt.
     */
    private static final long STALL_NANOS_MAX = 50_000_000;

    /**
     * The largest debt without contention. It is high enough for the scheduler to notice a flood.
     * It is low enough that a connection soon pays off what it used while nobody competed with it.
     */
    private static final long UNCONTENDED_DEBT_NANOS_MAX = 100_000_000;

    private static final long INITIAL_ESTIMATE_NANOS = Costs.UNKNOWN * Costs.NANOS_PER_UNIT;

    private final long[] recentDurations = new long[SAMPLES];
    private int oldest;
    private long quickestNanos = INITIAL_ESTIMATE_NANOS;
    private long debtNanos;
    private long averageBytes;

    ReadCosts() {
        Arrays.fill(recentDurations, INITIAL_ESTIMATE_NANOS);
    }

    /** The estimated cost of the next read. */
    long estimateNext() {
        return Costs.ofRead(averageBytes, quickestNanos + debtNanos / DEBT_PARTS);
    }

    /** Records the size of a read's response, and the read's duration. */
    void add(long bytes, long nanos, boolean isContended) {
        // This is a moving average, in which the newest response weighs a quarter.
        averageBytes += (bytes - averageBytes) / 4;
        long excess = nanos - quickestNanos;
        long owed = isContended || excess > STALL_NANOS_MAX ? excess : 0;
        long debtMax = isContended ? Long.MAX_VALUE : UNCONTENDED_DEBT_NANOS_MAX;
        debtNanos = Math.clamp(debtNanos - debtNanos / DEBT_PARTS + owed, 0, debtMax);
        int index = oldest;
        recentDurations[index] = nanos;
        oldest = (index + 1) % SAMPLES;
        long quickest = nanos;
        for (long time : recentDurations) {
            quickest = Math.min(quickest, time);
        }
        quickestNanos = quickest;
    }
}
