package dev.plinth.server.fair;

/**
 * Tracks the highest recent value, such as the peak load of a {@link Flow}. A value counts for
 * about 0.25 to 0.5 s. Not thread-safe.
 */
final class RecentPeak {
    /**
     * A period lasts 2^28 ns, which is 0.27 s. The peak covers the current and the previous period.
     */
    private static final int PERIOD_BITS = 28;

    private long period = Long.MIN_VALUE;
    private long currentPeak;
    private long previousPeak;

    long recordAndGetPeak(long value, long nowNanos) {
        long nowPeriod = nowNanos >> PERIOD_BITS;
        if (nowPeriod > period) {
            previousPeak = nowPeriod == period + 1 ? currentPeak : 0;
            currentPeak = 0;
            period = nowPeriod;
        }
        currentPeak = Math.max(currentPeak, value);
        return Math.max(currentPeak, previousPeak);
    }
}
