package dev.plinth.keyspaces.controller;

import java.util.concurrent.TimeUnit;

/**
 * Exponential backoff: the pause before a retry, in nanoseconds, doubles from 100 ms up to 30 s.
 */
final class Backoff {
    private static final long FIRST_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long MAX_NANOS = TimeUnit.SECONDS.toNanos(30);

    private long nextNanos = FIRST_NANOS;

    /** Returns the pause before this retry, and doubles the following one. */
    long nextPauseNanos() {
        long nanos = nextNanos;
        nextNanos = Math.min(MAX_NANOS, 2 * nanos);
        return nanos;
    }

    void reset() {
        nextNanos = FIRST_NANOS;
    }
}
