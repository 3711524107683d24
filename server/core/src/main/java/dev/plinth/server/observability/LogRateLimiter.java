package dev.plinth.server.observability;

import java.time.InstantSource;

/**
 * Limits a log line that strangers can cause for days, for which {@link LineSampler} would pass
 * gigabytes. The first lines all pass, and then one per second. Thread-safe.
 */
public final class LogRateLimiter {
    private static final long BURST = 100;

    private final InstantSource clock;
    private long left = BURST;
    private long second;

    public LogRateLimiter(InstantSource clock) {
        this.clock = clock;
    }

    /** Whether one more line may be written. */
    public synchronized boolean take() {
        long now = clock.instant().getEpochSecond();
        long allowed = Math.min(BURST, left + Math.max(0, now - second));
        second = now;
        left = Math.max(0, allowed - 1);
        return allowed > 0;
    }
}
