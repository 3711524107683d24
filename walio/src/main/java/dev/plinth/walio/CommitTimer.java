package dev.plinth.walio;

/**
 * Records when the running commit and the last commit of the write-ahead log began, so that other
 * threads can notice a stalled disk. The log writer sets the times; any thread may read them.
 */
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
        // 0 means NONE; an error of 1 ns does not matter.
        startedNanos = nowNanos == NONE ? 1 : nowNanos;
    }

    void stop() {
        lastStartedNanos = startedNanos;
        startedNanos = NONE;
    }

    /**
     * The time since the start of the last finished commit; {@link Long#MAX_VALUE} if there is
     * none.
     */
    long nanosSinceLastCommitStart(long nowNanos) {
        long started = lastStartedNanos;
        return started == NONE ? Long.MAX_VALUE : Math.max(0, nowNanos - started);
    }

    /** How long the running commit has taken so far; 0 if none is running. */
    long runningNanos(long nowNanos) {
        long started = startedNanos;
        // Negative if the commit started after the caller looked at the clock.
        return started == NONE ? 0 : Math.max(0, nowNanos - started);
    }
}
