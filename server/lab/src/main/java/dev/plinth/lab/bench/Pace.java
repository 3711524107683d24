package dev.plinth.lab.bench;

import java.util.concurrent.atomic.AtomicLong;

/** Decides when calls may start. Thread-safe. */
final class Pace {
    private static final long NO_INTERVAL = 0;

    private final long intervalNanos;
    private final boolean isSteady;
    private final AtomicLong next;

    private Pace(long intervalNanos, boolean isSteady, long startNanos) {
        this.intervalNanos = intervalNanos;
        this.isSteady = isSteady;
        this.next = new AtomicLong(startNanos);
    }

    /**
     * At most this many calls per second. As with etcd's tool, calls do not come faster after a
     * pause to make up for it.
     *
     * @param perSecond 0 for no limit
     */
    static Pace limited(long perSecond, long startNanos) {
        return new Pace(interval(perSecond), false, startNanos);
    }

    /**
     * Exactly this many calls per second, on a fixed schedule. The latency of a late call counts
     * from the time at which it was due.
     */
    static Pace steady(long perSecond, long startNanos) {
        return new Pace(interval(perSecond), true, startNanos);
    }

    private static long interval(long perSecond) {
        return perSecond == 0 ? NO_INTERVAL : Math.max(1, 1_000_000_000L / perSecond);
    }

    /** Whether latencies count from the scheduled start. */
    boolean isSteady() {
        return isSteady;
    }

    /** Returns when the next call may start. The caller has to wait until then. */
    long reserve(long nowNanos) {
        if (intervalNanos == NO_INTERVAL) {
            return nowNanos;
        }
        if (isSteady) {
            return next.getAndAdd(intervalNanos);
        }
        while (true) {
            long free = next.get();
            long due = free - nowNanos < 0 ? nowNanos : free;
            if (next.compareAndSet(free, due + intervalNanos)) {
                return due;
            }
        }
    }
}
