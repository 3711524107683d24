package dev.plinth.server.fair;

/** The highest value of the last quarter to half of a second. Not thread-safe. */
final class RecentPeak {
    private static final int PERIOD_BITS = 28;

    private long period = Long.MIN_VALUE;
    private long current;
    private long previous;

    /** Adds a value, and returns the peak. */
    long with(long value, long nowNanos) {
        long now = nowNanos >> PERIOD_BITS;
        if (now > period) {
            previous = now == period + 1 ? current : 0;
            current = 0;
            period = now;
        }
        current = Math.max(current, value);
        return Math.max(current, previous);
    }
}
