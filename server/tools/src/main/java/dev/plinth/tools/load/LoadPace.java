package dev.plinth.tools.load;

import java.util.concurrent.atomic.AtomicLong;

/** Decides when the calls of a {@link LoadRun} may start. Thread-safe. */
public final class LoadPace {
    private static final long NO_INTERVAL = 0;

    /** The pace at which each call starts at once. */
    public static final LoadPace UNLIMITED =
            new LoadPace(NO_INTERVAL, /* isSteady= */ false, /* startNanos= */ 0);

    private final long intervalNanos;
    private final boolean isSteady;
    private final AtomicLong nextStartNanos;

    private LoadPace(long intervalNanos, boolean isSteady, long startNanos) {
        this.intervalNanos = intervalNanos;
        this.isSteady = isSteady;
        this.nextStartNanos = new AtomicLong(startNanos);
    }

    /**
     * Returns a pace of at most {@code perSecond} calls per second. As with etcd's benchmark tool,
     * calls do not come faster after a pause to make up for it.
     *
     * @param perSecond 0 for no limit
     */
    public static LoadPace limited(double perSecond, long startNanos) {
        return new LoadPace(intervalNanos(perSecond), /* isSteady= */ false, startNanos);
    }

    /**
     * Returns a pace of exactly {@code perSecond} calls per second, on a fixed schedule. The
     * latency of a late call counts from the time at which it was due.
     */
    public static LoadPace steady(double perSecond, long startNanos) {
        return new LoadPace(intervalNanos(perSecond), /* isSteady= */ true, startNanos);
    }

    private static long intervalNanos(double perSecond) {
        return perSecond == 0 ? NO_INTERVAL : Math.max(1, (long) (1e9 / perSecond));
    }

    /** Whether latencies count from the scheduled start. */
    boolean isSteady() {
        return isSteady;
    }

    /** Reserves a start time for one call, and returns it. The caller has to wait until then. */
    long reserve(long nowNanos) {
        if (intervalNanos == NO_INTERVAL) {
            return nowNanos;
        }
        if (isSteady) {
            return nextStartNanos.getAndAdd(intervalNanos);
        }
        while (true) {
            long earliest = nextStartNanos.get();
            long due = earliest - nowNanos < 0 ? nowNanos : earliest;
            if (nextStartNanos.compareAndSet(earliest, due + intervalNanos)) {
                return due;
            }
        }
    }
}
