package dev.plinth.server.fair;

import java.util.Arrays;

/**
 * Estimates what a connection's next long read will cost.
 *
 * <p>A read is timed by the clock, so a collection or a busy core makes it look a hundred times as
 * costly. If the estimate followed that, equal connections would seem uneven, and the {@link
 * ContentionDetector} would slow them all. So it uses the quickest of the last reads. The time
 * beyond that is a debt, which later reads pay off in small parts, so that costly reads among cheap
 * ones are not free.
 *
 * <p>Any thread. It has no lock, since a lost update does no harm.
 */
final class ReadCosts {
    private static final int SAMPLES = 8;
    private static final int DEBT_PARTS = 256;

    /** While nobody has to wait, a shorter delay counts as a stall, and not as a debt. */
    private static final long STALL_NANOS_MAX = 50_000_000;

    /** Enough to get a flood noticed. Nobody pays for long for what it has used alone. */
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

    long next() {
        return Costs.ofRead(usualBytes, quickestNanos + debtNanos / DEBT_PARTS);
    }

    void add(long bytes, long nanos, boolean isContended) {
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
