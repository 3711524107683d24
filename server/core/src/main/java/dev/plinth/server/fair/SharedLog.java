package dev.plinth.server.fair;

import java.util.function.LongSupplier;

/**
 * Compares what this member writes to a keyspace's log with what the other members write. Each
 * member schedules only its own clients, so only the log shows that a flood here delays the clients
 * of other members. Not thread-safe.
 */
final class SharedLog {
    private static final long PERIOD_NANOS = 250_000_000;

    private final LongSupplier othersTotal;
    private long seenTotal;
    private long askedTotal;
    private long periodNanos;
    private long own;
    private long others;

    SharedLog(LongSupplier othersTotal, long nowNanos) {
        this.othersTotal = othersTotal;
        this.seenTotal = othersTotal.getAsLong();
        this.askedTotal = seenTotal;
        this.periodNanos = nowNanos;
    }

    /**
     * Counts a write of this member. Returns the cost of what other members have written since the
     * previous call.
     */
    long wrote(long cost) {
        long total = othersTotal.getAsLong();
        long news = total - seenTotal;
        seenTotal = total;
        own += cost;
        others += news;
        return news;
    }

    /** The cost of what other members have written since the last call. */
    long takeOthersCost() {
        long before = askedTotal;
        askedTotal = othersTotal.getAsLong();
        return askedTotal - before;
    }

    /** Whether a period has just ended in which others wrote, but far less than this member. */
    boolean crowdsOthers(long nowNanos) {
        if (nowNanos - periodNanos < PERIOD_NANOS) {
            return false;
        }
        boolean crowds = others > 0 && others < own / 2;
        periodNanos = nowNanos;
        own = 0;
        others = 0;
        return crowds;
    }
}
