package dev.plinth.walio.io;

/** A source of time, which tests can replace. Any thread may use it. */
public interface Clock {
    /** Nanoseconds since an arbitrary start. Never goes backwards. */
    long monotonicNanos();

    /** Milliseconds since 1970-01-01T00:00Z. May jump. */
    long wallMillis();
}
