package dev.plinth.server.fair;

/**
 * Tells whether the log commits a small write at once: the disk syncs quickly, and a quorum is
 * near. Otherwise, large writes need to overlap, or the member would spend most of its time
 * waiting.
 *
 * <p>Guarded by the scheduler's lock.
 */
final class QuickWrites {
    private static final long QUICK_NANOS = 1_250_000;

    /** Even during a flood, one of so many small writes finds the log free. */
    private static final int SLOW_WRITES_MAX = 200;

    /** The leader may move while hardly anyone makes small writes. */
    private static final long MEMORY_NANOS = 30_000_000_000L;

    private int slowWrites = SLOW_WRITES_MAX;
    private long endNanos;

    void wrote(Job job, long now) {
        if (now - job.sinceNanos <= QUICK_NANOS) {
            slowWrites = 0;
            endNanos = now + MEMORY_NANOS;
        } else if (now - endNanos >= 0) {
            slowWrites = SLOW_WRITES_MAX;
        } else if (job.cost < Costs.LARGE && slowWrites < SLOW_WRITES_MAX) {
            slowWrites++;
        }
    }

    boolean areSeen() {
        return slowWrites < SLOW_WRITES_MAX;
    }
}
