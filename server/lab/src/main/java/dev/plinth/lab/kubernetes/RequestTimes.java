package dev.plinth.lab.kubernetes;

import dev.plinth.client.EtcdException;
import dev.plinth.tools.load.Latencies;
import dev.plinth.walio.io.Clock;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The latencies of the requests that a {@link ClusterLoad} makes in one round, by their kind.
 * Thread-safe.
 */
public final class RequestTimes {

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
        /** Lists all pods. */
        LIST,
        /** Lists the keys of one kind of object, to estimate its size. */
        KEYS,
        /** Delivers a change to a watcher, counted from when the write was sent. */
        EVENT
    }

    private final Clock clock;
    private final Map<Kind, Latencies> times = new EnumMap<>(Kind.class);
    private final Latencies writes = new Latencies();
    private final AtomicLong failures = new AtomicLong();

    RequestTimes(Clock clock) {
        this.clock = clock;
    }

    /**
     * Makes a request and records its latency since it was due. A failed request is only counted.
     *
     * @return whether it succeeded
     */
    boolean runAndRecord(Kind kind, long dueNanos, Runnable request) {
        try {
            request.run();
        } catch (EtcdException _) {
            countFailure();
            return false;
        }
        record(kind, dueNanos, clock.monotonicNanos());
        return true;
    }

    void countFailure() {
        failures.incrementAndGet();
    }

    /** Records a latency for its kind and, if that is a write, also for all writes. */
    synchronized void record(Kind kind, long beginNanos, long endNanos) {
        latenciesOf(kind).record(beginNanos, endNanos);
        switch (kind) {
            case NODE_LEASE, NODE_STATUS, CREATION, UPDATE, DELETION ->
                    writes.record(beginNanos, endNanos);
            case REVISION, LIST, KEYS, EVENT -> {}
        }
    }

    private Latencies latenciesOf(Kind kind) {
        return times.computeIfAbsent(kind, _ -> new Latencies());
    }

    /** A percentile of the latency in milliseconds; NaN if there were no requests. */
    public synchronized double percentileMillis(Kind kind, double percent) {
        return latenciesOf(kind).percentileMillis(percent);
    }

    /**
     * A percentile of the latency of all kinds of writes together, in milliseconds; NaN if there
     * were none.
     */
    public synchronized double writePercentileMillis(double percent) {
        return writes.percentileMillis(percent);
    }

    public synchronized long writeCount() {
        return writes.count();
    }

    public long failures() {
        return failures.get();
    }
}
