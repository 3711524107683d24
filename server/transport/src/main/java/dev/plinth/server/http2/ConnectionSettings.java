package dev.plinth.server.http2;

/**
 * The HTTP/2 limits and keep-alive times for the connections of one listener.
 *
 * @param streamsMax maximum number of concurrent streams on a connection
 * @param minPingIntervalNanos the least time between two pings of a client. A client that keeps
 *     pinging sooner is disconnected; 0 allows any rate
 * @param keepAliveIntervalNanos how long a client may be silent before the server sends a ping; 0
 *     to send no pings
 * @param keepAliveTimeoutNanos how long to wait for the response to that ping; 0 to send no pings
 * @param hasSmallStreamWindows whether each stream starts with a receive window of 64 KiB instead
 *     of 1 MiB, which {@link ServerStream#widenReceiveWindow} widens later
 * @param onStreamsMax runs on the event loop when a connection reaches {@code streamsMax}
 */
public record ConnectionSettings(
        int streamsMax,
        long minPingIntervalNanos,
        long keepAliveIntervalNanos,
        long keepAliveTimeoutNanos,
        boolean hasSmallStreamWindows,
        Runnable onStreamsMax) {
    /**
     * Creates settings with receive windows of 1 MiB, and no action when a connection reaches
     * {@code streamsMax}.
     */
    public ConnectionSettings(
            int streamsMax,
            long minPingIntervalNanos,
            long keepAliveIntervalNanos,
            long keepAliveTimeoutNanos) {
        this(
                streamsMax,
                minPingIntervalNanos,
                keepAliveIntervalNanos,
                keepAliveTimeoutNanos,
                /* hasSmallStreamWindows= */ false,
                () -> {});
    }
}
