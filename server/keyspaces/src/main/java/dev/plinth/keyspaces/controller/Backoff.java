package dev.plinth.keyspaces.controller;

import java.util.concurrent.TimeUnit;

/** Pauses that double after each failure. */
final class Backoff {
    private static final long FIRST_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long LAST_NANOS = TimeUnit.SECONDS.toNanos(30);

    private long nextNanos = FIRST_NANOS;

    long next() {
        long nanos = nextNanos;
        nextNanos = Math.min(LAST_NANOS, 2 * nanos);
        return nanos;
    }

    void reset() {
        nextNanos = FIRST_NANOS;
    }
}
