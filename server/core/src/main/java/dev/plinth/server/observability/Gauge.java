package dev.plinth.server.observability;

import java.util.concurrent.atomic.AtomicLong;

/** A metric whose value is an integer that can go up and down. Thread-safe. */
public final class Gauge implements Series {
    private final AtomicLong value = new AtomicLong();

    Gauge() {}

    public void set(long newValue) {
        value.set(newValue);
    }

    /** Adds an amount, which may be negative. */
    public void add(long amount) {
        value.addAndGet(amount);
    }

    public long value() {
        return value.get();
    }
}
