package dev.plinth.walio;

/** Start times of the running and the last commit. The log writer sets them; any thread reads. */
final class CommitTimer {
    /** Means that no commit is running. */
    private static final long NONE = 0;

    /**
     * Volatile, so that a watchdog notices a stalled disk promptly. The cost does not matter: the
     * writer is about to block on the disk anyway.
     */
    private volatile long startedNanos = NONE;

    private volatile long lastStartedNanos = NONE;

    void start(long nowNanos) {
        startedNanos = nowNanos == NONE ? 1 : nowNanos; // 1 ns does not matter
    }

    void stop() {
        lastStartedNanos = startedNanos;
        startedNanos = NONE;
    }

    long lastAgeNanos(long nowNanos) {
        long started = lastStartedNanos;
        return started == NONE ? Long.MAX_VALUE : Math.max(0, nowNanos - started);
    }

    long runningNanos(long nowNanos) {
        long started = startedNanos;
        // Negative if the commit started after the caller looked at the clock.
        return started == NONE ? 0 : Math.max(0, nowNanos - started);
    }
}
