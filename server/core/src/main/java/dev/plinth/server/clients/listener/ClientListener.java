package dev.plinth.server.clients.listener;

import dev.plinth.server.clients.budget.ConnectionPool;
import dev.plinth.server.http2.ConnectionHandler;
import dev.plinth.server.http2.ConnectionSettings;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.SinkLoggerFinder;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.sockets.ListeningSocket;
import dev.plinth.server.threads.EventLoopThrottle;
import dev.plinth.server.threads.FairRecvAllocator;
import dev.plinth.server.tls.ServerTls;
import dev.plinth.walio.io.SystemClock;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A listener for clients. It handles gRPC over HTTP/2, and passes all other connections to {@link
 * NonGrpcHandlers}.
 *
 * <p>{@link ProtocolSniffer} tells the protocols apart by the first bytes of a connection.
 */
public final class ClientListener implements AutoCloseable {
    private static final int READ_BYTES_MIN = 64;

    /** The most that an event loop reads from one connection before it serves the next one. */
    private static final int READ_BYTES_MAX = 16 << 10;

    private static final long CLOSE_NANOS_MAX = 1_000_000_000L;

    private final Channel socket;
    private final ChannelGroup connections;
    private final ListeningSocket.ConnectionInitializer setup;

    private ClientListener(
            Channel socket, ChannelGroup connections, ListeningSocket.ConnectionInitializer setup) {
        this.setup = setup;
        this.socket = socket;
        this.connections = connections;
    }

    /**
     * Starts listening.
     *
     * @param tls for encrypted connections; null for plain ones
     * @param nonGrpcHandlers handles connections that are not gRPC; null to reject them
     * @throws IOException if the address cannot be bound
     */
    public static ClientListener start(
            SocketAddress address,
            SocketLoops transport,
            ListenerOptions options,
            MethodTable methods,
            @Nullable ServerTls tls,
            @Nullable NonGrpcHandlers nonGrpcHandlers)
            throws IOException {
        Router router =
                new ConnectionCharges(options.memory(), ConnectionPool.Port.CLIENTS)
                        .routerTo(new Destination(methods, nonGrpcHandlers));
        return start(transport.bind(address), options, router, tls, nonGrpcHandlers != null);
    }

    /**
     * Starts accepting on a bound socket. The router chooses the destination of each connection.
     *
     * @param servesHttp false to reject connections that are not gRPC
     */
    public static ClientListener start(
            ListeningSocket socket,
            ListenerOptions options,
            Router router,
            @Nullable ServerTls tls,
            boolean servesHttp) {
        ChannelGroup connections = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);

        // On a TLS port that also serves HTTP, etcd handles gRPC with Go's HTTP server, which does
        // not limit pings.
        boolean limitsPings = tls == null || !servesHttp;
        ConnectionSettings settings =
                new ConnectionSettings(
                        options.concurrentStreamsMax(),
                        limitsPings ? Math.max(0, options.keepAliveMinTimeNanos()) : 0,
                        options.keepAliveIntervalNanos(),
                        options.keepAliveTimeoutNanos(),
                        options.memory().isTight(),
                        streamsMaxWarning(options.concurrentStreamsMax()));
        EventLoopThrottle handshakeThrottle = HandshakeThrottle.newLoopThrottle();
        FairRecvAllocator reads =
                new FairRecvAllocator(READ_BYTES_MIN, READ_BYTES_MAX, new SystemClock());
        Function<Destination, ProtocolSniffer> sniffers =
                chosen ->
                        new ProtocolSniffer(
                                chosen.methods(),
                                settings,
                                options.identifiesUsersByCertificate(),
                                servesHttp ? chosen.http() : null);
        ConnectionLimit limit = options.connectionLimit();
        if (limit != null) {
            limit.applyTo(socket.channel());
        }
        ListeningSocket.ConnectionInitializer setup =
                connection -> {
                    connection.config().setRecvByteBufAllocator(reads);
                    connections.add(connection);
                    if (!socket.channel().isOpen()) {
                        // The connection was accepted just before the listener stopped, so the
                        // listener may have missed it when it closed its connections.
                        var _ = connection.close();
                        return;
                    }
                    if (tls != null) {
                        connection.pipeline().addLast(new HandshakeThrottle(handshakeThrottle));
                    }
                    RoutingHandler.begin(
                            connection,
                            tls,
                            router,
                            chosen -> connection.pipeline().addLast(sniffers.apply(chosen)));
                };
        socket.startAccepting(setup);
        return new ClientListener(socket.channel(), connections, setup);
    }

    /**
     * Returns a task that warns that a connection has reached its limit of streams. It warns only
     * once, because a busy connection reaches its limit with every call.
     */
    private static Runnable streamsMaxWarning(int streamsMax) {
        AtomicBoolean hasWarned = new AtomicBoolean();
        // A limit below what the heap allows must have come from the flag.
        String remedy =
                streamsMax < ListenerOptions.streamsMax(Integer.MAX_VALUE)
                        ? "--max-concurrent-streams"
                        : "the heap (-Xmx)";
        return () -> {
            if (!hasWarned.getAndSet(true)) {
                // Use the process's log, because the proxy has listeners too, but no member.
                new Log(SinkLoggerFinder.processSink(), "")
                        .warn(
                                "a client connection has reached its limit of "
                                        + streamsMax
                                        + " concurrent streams, so its further calls wait; raise "
                                        + remedy
                                        + " or use more connections");
            }
        };
    }

    /**
     * Returns the code that sets up this listener's connections. It can also serve a connection
     * that another socket has accepted.
     */
    public ListeningSocket.ConnectionInitializer setup() {
        return setup;
    }

    public int port() {
        return ((InetSocketAddress) socket.localAddress()).getPort();
    }

    /** The open connections. */
    public List<Channel> connections() {
        return List.copyOf(connections);
    }

    /** Accepts no more connections and calls. The current calls go on. */
    public void stopAccepting() {
        closeSocket();
        for (Channel connection : connections) {
            connection.eventLoop().execute(() -> shutDown(connection));
        }
    }

    private static void shutDown(Channel connection) {
        if (connection.pipeline().last() instanceof NonGrpcHandlers.Connection http) {
            http.closeAfterResponse();
        } else {
            ConnectionHandler.shutDown(connection);
        }
    }

    /**
     * Closes the listening socket. Afterwards, each accepted connection either is in {@link
     * #connections} or will close itself.
     */
    private void closeSocket() {
        socket.close().awaitUninterruptibly(CLOSE_NANOS_MAX, TimeUnit.NANOSECONDS);
    }

    /** Waits a while for the current calls to finish, then closes the connections. */
    public void closeAfter(long graceNanos) throws InterruptedException {
        var _ = connections.newCloseFuture().await(graceNanos, TimeUnit.NANOSECONDS);
        close();
    }

    /**
     * Closes the connections without sending a status for their calls, as etcd does. If the calls
     * were cancelled, etcd's client would end its watches instead of moving them to another member,
     * and would send writes again that this member may still carry out.
     */
    @Override
    public void close() {
        closeSocket();
        List<ChannelFuture> closed = new ArrayList<>();
        for (Channel connection : connections) {
            closed.add(ConnectionHandler.closeAbruptly(connection));
        }
        long end = System.nanoTime() + CLOSE_NANOS_MAX;
        for (ChannelFuture one : closed) {
            one.awaitUninterruptibly(end - System.nanoTime(), TimeUnit.NANOSECONDS);
        }
    }
}
