package dev.plinth.server.clients.listener;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.memory.MemoryPlan;
import org.jspecify.annotations.Nullable;

/**
 * The settings for client connections.
 *
 * @param concurrentStreamsMax maximum number of concurrent calls per connection
 * @param keepAliveMinTimeNanos disconnect clients that send pings more often than this; 0 allows
 *     any rate
 * @param keepAliveIntervalNanos how long a connection may be idle before the server sends a ping
 * @param keepAliveTimeoutNanos how long to wait for the response to a ping before closing the
 *     connection
 * @param memory budget for requests that are being received
 * @param identifiesUsersByCertificate whether a client's certificate identifies its user
 * @param connectionLimit limits the number of open connections; null for no limit
 */
public record ListenerOptions(
        int concurrentStreamsMax,
        long keepAliveMinTimeNanos,
        long keepAliveIntervalNanos,
        long keepAliveTimeoutNanos,
        MemoryBudget memory,
        boolean identifiesUsersByCertificate,
        @Nullable ConnectionLimit connectionLimit) {
    /**
     * Allows as many streams as the heap can hold, and has etcd's keep-alive times of 5 s, 2 h and
     * 20 s.
     */
    public static final ListenerOptions DEFAULT =
            new ListenerOptions(
                    /* concurrentStreamsMax= */ Integer.MAX_VALUE,
                    /* keepAliveMinTimeNanos= */ 5_000_000_000L,
                    /* keepAliveIntervalNanos= */ 7_200_000_000_000L,
                    /* keepAliveTimeoutNanos= */ 20_000_000_000L,
                    MemoryBudget.unbounded(),
                    /* identifiesUsersByCertificate= */ false,
                    /* connectionLimit= */ null);

    /** Lowers {@code concurrentStreamsMax} to the number of streams that the heap can hold. */
    public ListenerOptions {
        concurrentStreamsMax = streamsMax(concurrentStreamsMax);
    }

    /**
     * Returns the wanted number of streams per connection, or less if the heap cannot hold so many.
     */
    public static int streamsMax(long wanted) {
        return (int) Math.min(wanted, MemoryPlan.ofProcess().streamsMax());
    }
}
