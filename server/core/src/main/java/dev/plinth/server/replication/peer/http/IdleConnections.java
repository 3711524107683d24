package dev.plinth.server.replication.peer.http;

import io.netty.channel.Channel;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The connections of a {@link PeerHttp} that wait for another request. Thread-safe. */
public final class IdleConnections {
    /**
     * This is more than the lease requests of one store can use at a time, so that a burst of them
     * finds the connections of the previous burst again.
     */
    private static final int CONNECTIONS_MAX = 512;

    /**
     * When to close an idle connection. The other member normally closes it after five seconds, but
     * a lost host closes nothing.
     */
    private static final long IDLE_SECONDS_MAX = 10;

    private record IdleConnection(PeerUrl url, Channel channel, Future<?> expiry) {}

    /** The most recent first, so that the extra connections from a burst stay unused and expire. */
    private final Deque<IdleConnection> connections = new ArrayDeque<>();

    synchronized void add(PeerUrl url, Channel channel) {
        Future<?> expiry =
                channel.eventLoop()
                        .schedule(() -> expire(channel), IDLE_SECONDS_MAX, TimeUnit.SECONDS);
        connections.addFirst(new IdleConnection(url, channel, expiry));
        if (connections.size() > CONNECTIONS_MAX) {
            expire(connections.getLast().channel());
        }
    }

    /** Removes and returns an open connection to the URL; null if there is none. */
    synchronized @Nullable Channel take(PeerUrl url) {
        for (var each = connections.iterator(); each.hasNext(); ) {
            IdleConnection idle = each.next();
            if (idle.url().equals(url)) {
                each.remove();
                idle.expiry().cancel(/* mayInterruptIfRunning= */ false);
                if (idle.channel().isActive()) {
                    return idle.channel();
                }
            }
        }
        return null;
    }

    void closeAll(PeerUrl url) {
        for (Channel channel = take(url); channel != null; channel = take(url)) {
            var _ = channel.close();
        }
    }

    private synchronized void expire(Channel channel) {
        if (connections.removeIf(idle -> idle.channel().equals(channel))) {
            var _ = channel.close();
        }
    }
}
