package dev.plinth.server.observability;

import java.util.concurrent.atomic.DoubleAdder;
import java.util.concurrent.atomic.LongAdder;

/**
 * A metric that counts how many observed values fall into each of its {@link Buckets}, and adds
 * them up. Thread-safe; adding allocates nothing.
 */
public final class Histogram implements Series {
    private static final double NANOS_PER_SECOND = 1e9;

    private final Buckets buckets;
    private final LongAdder[] counts;
    private final DoubleAdder sum = new DoubleAdder();

    Histogram(Buckets buckets) {
        this.buckets = buckets;
        counts = new LongAdder[buckets.count() + 1];
        for (int i = 0; i < counts.length; i++) {
            counts[i] = new LongAdder();
        }
    }

    /** Adds a value, in the unit that is part of the metric's name. */
    public void observe(double value) {
        counts[buckets.indexOf(value)].increment();
        sum.add(value);
    }

    /** Adds a duration. The metric's unit must be seconds. */
    public void observeNanos(long nanos) {
        observe(nanos / NANOS_PER_SECOND);
    }

    Buckets buckets() {
        return buckets;
    }

    long count(int bucket) {
        return counts[bucket].sum();
    }

    public long count() {
        long all = 0;
        for (LongAdder count : counts) {
            all += count.sum();
        }
        return all;
    }

    public double sum() {
        return sum.sum();
    }
}
