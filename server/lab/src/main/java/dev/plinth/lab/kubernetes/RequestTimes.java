package dev.plinth.lab.kubernetes;

import dev.plinth.client.EtcdException;
import dev.plinth.walio.io.Clock;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/** Latencies of requests by kind. Thread-safe. */
public final class RequestTimes {
    private static final long LONGEST_NANOS = TimeUnit.MINUTES.toNanos(10);

    /** How many significant decimal digits of a time the histograms keep. */
    private static final int DIGITS = 3;

    /** What a request does. */
    public enum Kind {
        /** Renews the lease of a node. */
        NODE_LEASE,
        /** Updates the status of a node. */
        NODE_STATUS,
        /** Creates a pod or an event. */
        CREATION,
        /** Updates a pod. */
        UPDATE,
        /** Deletes a pod. */
        DELETION,
        /** Asks for the current revision, before a consistent list from a watch cache. */
        REVISION,
        /** Lists all pods, page by page. */
        LIST,
        /** Delivers a change to a watcher, counted from when the write was sent. */
        EVENT
    }

    private final Clock clock;
    private final Map<Kind, Histogram> times = new EnumMap<>(Kind.class);
    private final Histogram writes = new ConcurrentHistogram(LONGEST_NANOS, DIGITS);
    private final AtomicLong failures = new AtomicLong();

    RequestTimes(Clock clock) {
        this.clock = clock;
        for (Kind kind : Kind.values()) {
            times.put(kind, new ConcurrentHistogram(LONGEST_NANOS, DIGITS));
        }
    }

    /**
     * Makes a request and records its latency since it was due. A failed request is only counted.
     *
     * @return whether it succeeded
     */
    boolean time(Kind kind, long dueNanos, Runnable request) {
        try {
            request.run();
        } catch (EtcdException _) {
            fail();
            return false;
        }
        note(kind, clock.monotonicNanos() - dueNanos);
        return true;
    }

    void fail() {
        failures.incrementAndGet();
    }

    void note(Kind kind, long nanos) {
        // The histograms reject times outside this range.
        long bounded = Math.clamp(nanos, 0, LONGEST_NANOS);
        of(kind).recordValue(bounded);
        switch (kind) {
            case NODE_LEASE, NODE_STATUS, CREATION, UPDATE, DELETION -> writes.recordValue(bounded);
            case REVISION, LIST, EVENT -> {}
        }
    }

    private Histogram of(Kind kind) {
        Histogram histogram = times.get(kind);
        if (histogram == null) {
            throw new IllegalStateException("no times of " + kind);
        }
        return histogram;
    }

    /** A percentile of the latency in milliseconds; NaN if there were no requests. */
    public double millisAt(Kind kind, double percent) {
        return millisAt(of(kind), percent);
    }

    /** The same for all writes. */
    public double writeMillisAt(double percent) {
        return millisAt(writes, percent);
    }

    private static double millisAt(Histogram histogram, double percent) {
        return histogram.getTotalCount() == 0
                ? Double.NaN
                : histogram.getValueAtPercentile(percent) / 1e6;
    }

    /** Returns the number of successful writes. */
    public long writes() {
        return writes.getTotalCount();
    }

    /** Returns the number of failed requests of all kinds. */
    public long failures() {
        return failures.get();
    }
}
