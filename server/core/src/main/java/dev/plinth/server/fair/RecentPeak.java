package dev.plinth.server.fair;

/**
 * Tracks the highest value of the last quarter to half of a second, such as the peak load of a
 * {@link Flow}. Not thread-safe.
 */
final class RecentPeak {
    /**
     * A period lasts 2^28 ns, which is 0.27 s. The peak covers the current and the previous period.
     */
    private static final int PERIOD_BITS = 28;

    private long period = Long.MIN_VALUE;
    private long current;
    private long previous;

    /** Adds a value, and returns the peak. */
    long with(long value, long nowNanos) {
        long nowPeriod = nowNanos >> PERIOD_BITS;
        if (nowPeriod > period) {
            previous = nowPeriod == period + 1 ? current : 0;
            current = 0;
            period = nowPeriod;
        }
        current = Math.max(current, value);
        return Math.max(current, previous);
    }
}
