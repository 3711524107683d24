package dev.plinth.server.clients.listener;

import dev.plinth.server.http2.ConnectionHandler;
import dev.plinth.walio.io.Clock;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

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
     * How long to wait for a client that has yet to finish its handshake, send its request or read
     * its response. Other clients would lose their leases while one downloads a snapshot.
     */
    private static final long CLIENT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** How long to wait for the result of a call, which may need the disk and a quorum. */
    private static final long RESULT_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * A connection gets this many more steps when its time is over. An orderly end takes three, and
     * a busy machine may not have run them in time.
     */
    private static final int LAST_STEPS = 3;

    private static final long PAUSE_NANOS = 500_000;

    private ConnectionDrain() {}

    /**
     * Blocks until the connections have ended. Their listeners must have stopped accepting.
     *
     * @return how many connections were closed abruptly although a call was running
     */
    public static int run(Collection<Channel> connections, Clock clock) {
        List<Draining> all = connections.stream().map(Draining::new).toList();
        Map<EventLoop, List<Draining>> byLoop =
                all.stream()
                        .collect(
                                Collectors.groupingBy(
                                        each -> each.channel.eventLoop(),
                                        Collectors.toCollection(ArrayList::new)));
        long begin = clock.monotonicNanos();
        for (long elapsedNanos = 0;
                !byLoop.isEmpty();
                elapsedNanos = clock.monotonicNanos() - begin) {
            stepAll(byLoop, elapsedNanos);
            LockSupport.parkNanos(PAUSE_NANOS);
        }
        List<ChannelFuture> cut =
                all.stream().flatMap(each -> Stream.ofNullable(each.cut)).toList();
        cut.forEach(ChannelFuture::awaitUninterruptibly);
        return cut.size();
    }

    /** Takes one step for each connection, on its event loop, and removes those that have ended. */
    private static void stepAll(Map<EventLoop, List<Draining>> byLoop, long elapsedNanos) {
        List<CompletableFuture<?>> steps = new ArrayList<>();
        byLoop.forEach((loop, open) ->
                steps.add(
                        CompletableFuture.runAsync(
                                () -> open.removeIf(one -> one.step(elapsedNanos)), loop)));
        steps.forEach(CompletableFuture::join);
        byLoop.values().removeIf(List::isEmpty);
    }

    /** One connection. Its times count from the beginning of the drain. */
    private static final class Draining {
        final Channel channel;

        /** Null unless the connection was closed although a call was running. */
        @Nullable ChannelFuture cut;

        private long awaitedResultNanos;
        private int stepsLeft = LAST_STEPS;

        Draining(Channel channel) {
            this.channel = channel;
        }

        /** Takes the next step toward the connection's end, and returns whether it has ended. */
        boolean step(long elapsedNanos) {
            if (!channel.isOpen()) {
                return true;
            }
            boolean isGraceOver = elapsedNanos > GRACE_NANOS;
            boolean awaitsResult;
            ConnectionHandler http2 = channel.pipeline().get(ConnectionHandler.class);
            if (http2 != null) {
                if (http2.drain(isGraceOver)) {
                    return true;
                }
                awaitsResult = http2.awaitsResult();
            } else if (channel.pipeline().last() instanceof NonGrpcHandlers.Connection http) {
                if (http.drain(isGraceOver)) {
                    return true;
                }
                awaitsResult = http.awaitsResult();
            } else {
                // It has no protocol yet. After a failed handshake, a gRPC client would pause for a
                // second.
                if (elapsedNanos > CLIENT_NANOS) {
                    var _ = channel.close();
                }
                return !channel.isOpen() || elapsedNanos > RESULT_NANOS;
            }
            if (awaitsResult) {
                awaitedResultNanos = elapsedNanos;
            }
            boolean isLate =
                    elapsedNanos > RESULT_NANOS || elapsedNanos - awaitedResultNanos > CLIENT_NANOS;
            if (isLate && --stepsLeft < 0) {
                cut = ConnectionHandler.closeAbruptly(channel);
            }
            return cut != null;
        }
    }
}
