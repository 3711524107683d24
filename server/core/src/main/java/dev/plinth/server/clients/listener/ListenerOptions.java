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
 * @param certificatesNameUsers whether a client's certificate identifies its user
 * @param connections counts the connections; null for no limit
 */
public record ListenerOptions(
        int concurrentStreamsMax,
        long keepAliveMinTimeNanos,
        long keepAliveIntervalNanos,
        long keepAliveTimeoutNanos,
        MemoryBudget memory,
        boolean certificatesNameUsers,
        @Nullable ConnectionLimit connections) {
    /** etcd's defaults: as many streams as the heap can hold, 5 s, 2 h, 20 s. */
    public static final ListenerOptions DEFAULT =
            new ListenerOptions(
                    Integer.MAX_VALUE,
                    5_000_000_000L,
                    7_200_000_000_000L,
                    20_000_000_000L,
                    MemoryBudget.unbounded(),
                    false,
                    null);

    /** Bounds the streams by the heap, whatever was asked for. */
    public ListenerOptions {
        concurrentStreamsMax = streamsMax(concurrentStreamsMax);
    }

    /** The limit that applies if this one is asked for. */
    public static int streamsMax(long wanted) {
        return (int) Math.min(wanted, MemoryPlan.ofProcess().streamsMax());
    }
}
