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
 * continue with that process. Finite calls get their responses first. Watches and other endless
 * calls then lose their connection, after which etcd's clients resume them. No new connection is
 * served meanwhile, so the time limits here are short.
 */
public final class ConnectionDrain {
    /**
     * How long to wait until a client confirms the end of its connection, or until an HTTP request
     * that is already on its way arrives.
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
            stepAll(byLoop, elapsedNanos);
            if (elapsedNanos > CALL_NANOS) {
                break;
            }
            LockSupport.parkNanos(PAUSE_NANOS);
        }
        List<Channel> busy = byLoop.values().stream().flatMap(List::stream).toList();
        // toList() begins to close all connections before the first one is awaited.
        busy.stream()
                .map(ConnectionHandler::closeAbruptly)
                .toList()
                .forEach(closing -> closing.awaitUninterruptibly());
        return busy.size();
    }

    /** Takes one step for each connection, on its event loop, and removes those that have ended. */
    private static void stepAll(Map<EventLoop, List<Channel>> byLoop, long elapsedNanos) {
        List<CompletableFuture<?>> steps = new ArrayList<>();
        byLoop.forEach((loop, open) ->
                steps.add(
                        CompletableFuture.runAsync(
                                () -> open.removeIf(one -> stepTowardEnd(one, elapsedNanos)),
                                loop)));
        steps.forEach(CompletableFuture::join);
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
        if (connection.pipeline().last() instanceof NonGrpcHandlers.Connection http) {
            return http.drain(elapsedNanos > GRACE_NANOS);
        }
        // The connection has no protocol yet, for example because its handshake is still running.
        if (elapsedNanos > HANDSHAKE_NANOS) {
            var _ = connection.close();
        }
        return !connection.isOpen();
    }
}
