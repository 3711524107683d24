package dev.plinth.server.replication.peer.http;

import dev.plinth.server.outbound.Connector;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.outbound.Sockets;
import dev.plinth.server.tls.ClientTls;
import dev.plinth.server.tls.TlsException;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * Opens HTTP/1.1 connections to members.
 *
 * @param group the event loops
 * @param connector opens the sockets, of a type that fits the event loops
 * @param tls for https URLs; null if there are no TLS settings
 * @param timeouts when to close an idle stream
 * @param pathPrefix precedes the path of each request
 * @param sharedPool one pool of idle connections for all {@link PeerHttp} objects on this dialer;
 *     null if each has its own
 */
public record PeerDialer(
        EventLoopGroup group,
        ConnectFunction connector,
        @Nullable ClientTls tls,
        PeerTimeouts timeouts,
        String pathPrefix,
        @Nullable IdleConnections sharedPool) {
    private static final int LINE_BYTES_MAX = 4096;
    private static final int HEADER_BYTES_MAX = 64 << 10;
    private static final int CHUNK_BYTES_MAX = 64 << 10;

    /** Opens a connection, as {@link Connector#connect} does. */
    public interface ConnectFunction {
        Future<Channel> connect(
                Endpoint server, boolean isSecure, EventLoop loop, Sockets.Initializer setUp);
    }

    /** Creates a dialer without a path prefix and without a shared pool of connections. */
    public PeerDialer(
            EventLoopGroup group,
            Connector connector,
            @Nullable ClientTls tls,
            PeerTimeouts timeouts) {
        this(
                group,
                connector::connect,
                tls,
                timeouts,
                /* pathPrefix= */ "",
                /* sharedPool= */ null);
    }

    /** Creates a dialer for NIO event loops, with no proxy and with the default timeouts. */
    public PeerDialer(
            EventLoopGroup group,
            Class<? extends Channel> channel,
            int connectMillis,
            @Nullable ClientTls tls) {
        this(
                group,
                new Connector(
                        RouteResolver.DIRECT,
                        new Sockets(
                                channel,
                                NioDomainSocketChannel.class,
                                connectMillis,
                                /* source= */ null),
                        /* onProxyBypass= */ null),
                tls,
                PeerTimeouts.DEFAULT);
    }

    /**
     * Returns a copy of this dialer with a pool of idle connections. All its users share that pool,
     * as do the dialers that {@link #withPathPrefix} derives from it.
     */
    public PeerDialer withSharedPool() {
        return new PeerDialer(group, connector, tls, timeouts, pathPrefix, new IdleConnections());
    }

    /**
     * Returns a copy of this dialer that puts a prefix before each path. A member that does not
     * serve the prefix counts as unreachable.
     */
    public PeerDialer withPathPrefix(String prefix) {
        return new PeerDialer(group, connector, tls, timeouts, prefix, sharedPool);
    }

    /** An event loop for the connections to a member. */
    public EventLoop nextLoop() {
        return group.next();
    }

    /**
     * Opens a connection, whose decoded HTTP responses go to the handler. Cancelling the future
     * aborts the attempt.
     */
    public Future<Channel> connect(PeerUrl url, EventLoop loop, ChannelHandler handler) {
        if (url.isSecure() && tls == null) {
            return loop.newFailedFuture(
                    new TlsException(url + " needs TLS, but there are no TLS settings for peers"));
        }
        Endpoint member = url.endpoint();
        return connector.connect(
                member,
                url.isSecure(),
                loop,
                connection -> {
                    if (url.isSecure() && tls != null) {
                        tls.secure(connection, member.host(), member.port());
                    }
                    connection
                            .pipeline()
                            .addLast(
                                    new HttpClientCodec(
                                            LINE_BYTES_MAX, HEADER_BYTES_MAX, CHUNK_BYTES_MAX))
                            .addLast(handler);
                });
    }
}
