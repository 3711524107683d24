package dev.plinth.server.clients.listener;

import dev.plinth.server.http2.ConnectionHandler;
import dev.plinth.walio.io.Clock;
import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;

/**
 * Ends the connections of clients when a new process takes over the member, so that the clients can
 * continue with that process. Each call that will end by itself gets its response. Watches and
 * other endless calls then lose their connection, after which etcd's clients resume them. All other
 * clients wait meanwhile, so the time limits here are short.
 */
public final class ConnectionDrain {
    /**
     * How long a client has to confirm the end of its connection, or to send an HTTP request that
     * may be on its way.
     */
    private static final long GRACE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /**
     * How long a connection may take to finish its handshake. After a failed handshake, a gRPC
     * client would pause for a second.
     */
    private static final long HANDSHAKE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** How long running calls may take, before their connections are closed anyway. */
    private static final long CALL_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final long PAUSE_NANOS = 500_000;

    private ConnectionDrain() {}

    /**
     * Blocks until the connections have ended. Their listeners must have stopped accepting.
     *
     * @return how many connections were closed abruptly although a call was running
     */
    public static int run(Collection<Channel> connections, Clock clock) {
        Map<EventLoop, List<Channel>> byLoop =
                connections.stream()
                        .collect(
                                Collectors.groupingBy(
                                        Channel::eventLoop,
                                        Collectors.toCollection(ArrayList::new)));
        long begin = clock.monotonicNanos();
        for (long elapsedNanos = 0;
                !byLoop.isEmpty();
                elapsedNanos = clock.monotonicNanos() - begin) {
            turn(byLoop, elapsedNanos);
            if (elapsedNanos > CALL_NANOS) {
                break;
            }
            LockSupport.parkNanos(PAUSE_NANOS);
        }
        List<Channel> busy = byLoop.values().stream().flatMap(List::stream).toList();
        // toList() starts all cuts before the first one is awaited.
        busy.stream()
                .map(ConnectionHandler::cut)
                .toList()
                .forEach(cut -> cut.awaitUninterruptibly());
        return busy.size();
    }

    /** Takes one step for each connection, on its event loop, and removes those that have ended. */
    private static void turn(Map<EventLoop, List<Channel>> byLoop, long elapsedNanos) {
        List<CompletableFuture<?>> turns = new ArrayList<>();
        byLoop.forEach((loop, open) ->
                turns.add(
                        CompletableFuture.runAsync(
                                () -> open.removeIf(one -> stepTowardEnd(one, elapsedNanos)),
                                loop)));
        turns.forEach(CompletableFuture::join);
        byLoop.values().removeIf(List::isEmpty);
    }

    /**
     * Takes the next step toward a connection's end, {@code elapsedNanos} after the drain began.
     * Returns whether it has ended.
     */
    private static boolean stepTowardEnd(Channel connection, long elapsedNanos) {
        if (!connection.isOpen()) {
            return true;
        }
        ConnectionHandler http2 = connection.pipeline().get(ConnectionHandler.class);
        if (http2 != null) {
            return http2.drain(elapsedNanos > GRACE_NANOS);
        }
        if (connection.pipeline().last() instanceof PlainHttp.Connection http) {
            return http.drain(elapsedNanos > GRACE_NANOS);
        }
        // The connection has no protocol yet, for example because its handshake is still running.
        if (elapsedNanos > HANDSHAKE_NANOS) {
            var _ = connection.close();
        }
        return !connection.isOpen();
    }
}
