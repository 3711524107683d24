package dev.plinth.server.fair;

import java.util.function.LongSupplier;

/**
 * Compares what this member writes to a keyspace's log with what the other members write. Each
 * member schedules only its own clients, so only the log shows that a flood here delays the clients
 * of other members. Not thread-safe.
 */
final class LogShareTracker {
    private static final long PERIOD_NANOS = 250_000_000;

    /** Returns the total cost of all that other members have written to the log so far. */
    private final LongSupplier othersTotal;

    // The values of othersTotal at the last calls of recordOwnWrite and takeOthersCost.
    private long totalAtLastWrite;
    private long totalAtLastTake;
    private long periodStartNanos;

    // The cost of what was written in the current period.
    private long ownCost;
    private long othersCost;

    LogShareTracker(LongSupplier othersTotal, long nowNanos) {
        this.othersTotal = othersTotal;
        this.totalAtLastWrite = othersTotal.getAsLong();
        this.totalAtLastTake = totalAtLastWrite;
        this.periodStartNanos = nowNanos;
    }

    /**
     * Counts a write of this member. Returns the cost of what other members have written since the
     * previous call.
     */
    long recordOwnWrite(long cost) {
        long total = othersTotal.getAsLong();
        long addedByOthers = total - totalAtLastWrite;
        totalAtLastWrite = total;
        ownCost += cost;
        othersCost += addedByOthers;
        return addedByOthers;
    }

    /** The cost of what other members have written since the last call of this method. */
    long takeOthersCost() {
        long before = totalAtLastTake;
        totalAtLastTake = othersTotal.getAsLong();
        return totalAtLastTake - before;
    }

    /**
     * Ends the current period if its time is over, and returns whether this member crowded out the
     * others in it: they wrote something, but less than half as much. Returns false while the
     * period lasts.
     */
    boolean endPeriodAndCheckCrowding(long nowNanos) {
        if (nowNanos - periodStartNanos < PERIOD_NANOS) {
            return false;
        }
        boolean crowds = othersCost > 0 && othersCost < ownCost / 2;
        periodStartNanos = nowNanos;
        ownCost = 0;
        othersCost = 0;
        return crowds;
    }
}
