package dev.plinth.server.observability;

import java.time.InstantSource;

/**
 * Limits a log line that unauthenticated clients can cause for days, such as the warning about a
 * failed handshake. {@link LineSampler} alone would let gigabytes through. The first 100 lines all
 * pass, and then one per second. Thread-safe.
 */
public final class LogRateLimiter {
    private static final long BURST = 100;

    private final InstantSource clock;
    private long linesLeft = BURST;
    private long lastCallSecond;

    public LogRateLimiter(InstantSource clock) {
        this.clock = clock;
    }

    /** Returns whether one more line may be written, and counts it if so. */
    public synchronized boolean tryAcquire() {
        long now = clock.instant().getEpochSecond();
        // Each second that has passed allows one more line, up to the size of a burst.
        long allowed = Math.min(BURST, linesLeft + Math.max(0, now - lastCallSecond));
        lastCallSecond = now;
        linesLeft = Math.max(0, allowed - 1);
        return allowed > 0;
    }
}
