package dev.plinth.server.observability;

import java.util.concurrent.atomic.LongAdder;

/** A metric whose value only increases. Thread-safe; adding allocates nothing. */
public final class Counter implements Series {
    private final LongAdder value = new LongAdder();

    Counter() {}

    public void increment() {
        value.increment();
    }

    /** Adds an amount, which must not be negative. */
    public void add(long amount) {
        assert amount >= 0;
        value.add(amount);
    }

    public long value() {
        return value.sum();
    }
}
