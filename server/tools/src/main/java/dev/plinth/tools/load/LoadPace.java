package dev.plinth.tools.load;

import java.util.concurrent.atomic.AtomicLong;

/** Decides when the calls of a {@link LoadRun} may start. Thread-safe. */
public final class LoadPace {
    private static final long NO_INTERVAL = 0;

    /** Each call starts at once. */
    public static final LoadPace UNLIMITED = new LoadPace(NO_INTERVAL, false, 0);

    private final long intervalNanos;
    private final boolean isSteady;
    private final AtomicLong next;

    private LoadPace(long intervalNanos, boolean isSteady, long startNanos) {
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
    public static LoadPace limited(double perSecond, long startNanos) {
        return new LoadPace(interval(perSecond), false, startNanos);
    }

    /**
     * Exactly this many calls per second, on a fixed schedule. The latency of a late call counts
     * from the time at which it was due.
     */
    public static LoadPace steady(double perSecond, long startNanos) {
        return new LoadPace(interval(perSecond), true, startNanos);
    }

    private static long interval(double perSecond) {
        return perSecond == 0 ? NO_INTERVAL : Math.max(1, (long) (1e9 / perSecond));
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
