package dev.plinth.server.fair;

import java.util.function.LongSupplier;

/**
 * Compares what this member writes to a keyspace's log with what the other members write. Each
 * member schedules only its own clients, so only the log shows that a flood here delays the clients
 * of other members. Not thread-safe.
 */
final class SharedLog {
    private static final long PERIOD_NANOS = 250_000_000;

    /** Returns the total cost of all that other members have written to the log so far. */
    private final LongSupplier othersTotal;

    private long totalAtLastWrite;
    private long totalAtLastTake;
    private long periodStartNanos;

    // The cost of what was written in the current period.
    private long own;
    private long others;

    SharedLog(LongSupplier othersTotal, long nowNanos) {
        this.othersTotal = othersTotal;
        this.totalAtLastWrite = othersTotal.getAsLong();
        this.totalAtLastTake = totalAtLastWrite;
        this.periodStartNanos = nowNanos;
    }

    /**
     * Counts a write of this member. Returns the cost of what other members have written since the
     * previous call.
     */
    long wrote(long cost) {
        long total = othersTotal.getAsLong();
        long addedByOthers = total - totalAtLastWrite;
        totalAtLastWrite = total;
        own += cost;
        others += addedByOthers;
        return addedByOthers;
    }

    /** The cost of what other members have written since the last call. */
    long takeOthersCost() {
        long before = totalAtLastTake;
        totalAtLastTake = othersTotal.getAsLong();
        return totalAtLastTake - before;
    }

    /**
     * Ends the current period if its time is over. Returns true if it has done so, and other
     * members wrote in that period, but less than half as much as this member.
     */
    boolean crowdsOthers(long nowNanos) {
        if (nowNanos - periodStartNanos < PERIOD_NANOS) {
            return false;
        }
        boolean crowds = others > 0 && others < own / 2;
        periodStartNanos = nowNanos;
        own = 0;
        others = 0;
        return crowds;
    }
}
