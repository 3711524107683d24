package dev.plinth.server.clients.http;

import dev.plinth.server.clients.budget.ConnectionPool;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.listener.ConnectionCharges;
import dev.plinth.server.clients.listener.ConnectionLimit;
import dev.plinth.server.clients.listener.Destination;
import dev.plinth.server.clients.listener.NonGrpcHandlers;
import dev.plinth.server.clients.listener.Router;
import dev.plinth.server.clients.listener.RoutingHandler;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.sockets.ListeningSocket;
import dev.plinth.server.tls.ServerTls;
import io.netty.channel.Channel;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.io.IOException;
import java.net.SocketAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A listener for HTTP without gRPC: HTTP/1.1, and with TLS also HTTP/2. gRPC clients cannot use it.
 */
public final class HttpListener implements AutoCloseable {
    private final Channel channel;

    private final ChannelGroup accepted = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);

    private HttpListener(Channel channel) {
        this.channel = channel;
    }

    /**
     * Starts listening, for a process that has no memory budget.
     *
     * @param tls for encrypted connections; null for plain ones
     * @throws IOException if the address cannot be bound
     */
    public static HttpListener start(
            SocketAddress address,
            SocketLoops transport,
            @Nullable ServerTls tls,
            NonGrpcHandlers http)
            throws IOException {
        return start(address, transport, tls, http, MemoryBudget.ofProcess());
    }

    /**
     * Starts listening, and charges the connections as those of a port for metrics.
     *
     * @param tls for encrypted connections; null for plain ones
     * @throws IOException if the address cannot be bound
     */
    public static HttpListener start(
            SocketAddress address,
            SocketLoops transport,
            @Nullable ServerTls tls,
            NonGrpcHandlers http,
            MemoryBudget memory)
            throws IOException {
        return startWithRouter(
                transport.bind(address),
                tls,
                new ConnectionCharges(memory, ConnectionPool.Port.METRICS)
                        .routerTo(new Destination(/* methods= */ null, http)),
                /* connectionLimit= */ null);
    }

    /**
     * Starts listening.
     *
     * @param tls for encrypted connections; null for plain ones
     * @param connectionLimit counts the connections; null for no limit
     * @throws IOException if the address cannot be bound
     */
    public static HttpListener start(
            SocketAddress address,
            SocketLoops transport,
            @Nullable ServerTls tls,
            NonGrpcHandlers http,
            @Nullable ConnectionLimit connectionLimit)
            throws IOException {
        return startWithRouter(
                transport.bind(address),
                tls,
                Router.to(new Destination(/* methods= */ null, http)),
                connectionLimit);
    }

    /**
     * Starts accepting on a bound socket. The router chooses the handler for each connection, such
     * as that of a keyspace.
     */
    public static HttpListener startWithRouter(
            ListeningSocket socket,
            @Nullable ServerTls tls,
            Router router,
            @Nullable ConnectionLimit connectionLimit) {
        if (connectionLimit != null) {
            connectionLimit.applyTo(socket.channel());
        }
        HttpListener listener = new HttpListener(socket.channel());
        socket.startAccepting(connection -> {
            listener.accepted.add(connection);
            RoutingHandler.begin(
                    connection, tls, router, chosen -> serve(connection.pipeline(), chosen.http()));
        });
        return listener;
    }

    /** The open connections. Closing the listener leaves them open. */
    public List<Channel> connections() {
        return List.copyOf(accepted);
    }

    public SocketAddress address() {
        return channel.localAddress();
    }

    @Override
    public void close() {
        channel.close().awaitUninterruptibly();
    }

    private static void serve(ChannelPipeline pipeline, @Nullable NonGrpcHandlers http) {
        SslHandler tls = pipeline.get(SslHandler.class);
        if (http == null) {
            var _ = pipeline.close();
        } else if (tls != null
                && ApplicationProtocolNames.HTTP_2.equals(tls.applicationProtocol())) {
            http.serveHttp2(pipeline);
        } else {
            http.serve(pipeline);
        }
    }
}
