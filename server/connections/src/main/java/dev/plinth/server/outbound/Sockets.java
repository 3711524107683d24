package dev.plinth.server.outbound;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.handler.proxy.ProxyConnectionEvent;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.Promise;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.net.UnknownHostException;
import org.jspecify.annotations.Nullable;

/**
 * Opens a socket to one of the addresses that {@link RouteResolver} finds: by TCP, to a Unix
 * socket, or through a proxy. Thread-safe.
 *
 * @param tcpChannelType the type of TCP socket that suits the event loops
 * @param unixChannelType the type of Unix socket that suits them
 * @param connectTimeoutMillis time limit for connecting, and again for a proxy's response; 0 for
 *     none
 * @param source local address for TCP; null lets the system choose
 */
public record Sockets(
        Class<? extends Channel> tcpChannelType,
        Class<? extends Channel> unixChannelType,
        int connectTimeoutMillis,
        @Nullable InetAddress source) {
    /**
     * Adds the handlers to a connection that has reached its server. They then get the event {@code
     * channelActive}.
     */
    @FunctionalInterface
    public interface Initializer {
        /** Adds the handlers. If it throws, the connection is closed. */
        void addHandlers(Channel connection) throws Exception;
    }

    /** Sockets for event loops that use Java's NIO selector. */
    public static Sockets forNio(int connectTimeoutMillis) {
        return new Sockets(
                NioSocketChannel.class,
                NioDomainSocketChannel.class,
                connectTimeoutMillis,
                /* source= */ null);
    }

    /**
     * Connects to {@code route}, which is a TCP address, a Unix socket or a {@link Tunnel}.
     * Cancelling the future ends the attempt.
     */
    Future<Channel> open(SocketAddress route, EventLoop loop, Initializer initializer) {
        Promise<Channel> result = loop.newPromise();
        SocketAddress firstHop = route instanceof Tunnel tunnel ? tunnel.proxyAddress() : route;
        if (firstHop instanceof InetSocketAddress host && host.isUnresolved()) {
            // Fail here, because Netty would look the name up on the event loop, and block it.
            return result.setFailure(
                    mentionProxyInFailure(
                            route,
                            new UnknownHostException(host.getHostString() + ": no such host")));
        }
        Bootstrap bootstrap =
                new Bootstrap()
                        .group(loop)
                        .disableResolver()
                        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, connectTimeoutMillis)
                        .handler(new ConnectHandler(route, initializer, result));
        ChannelFuture connecting = connect(bootstrap, route);
        connecting.addListener(done -> {
            if (!done.isSuccess()) {
                result.tryFailure(mentionProxyInFailure(route, done.cause()));
            }
        });
        result.addListener(done -> {
            if (!done.isSuccess() && connecting.channel().isRegistered()) {
                var _ = connecting.channel().close();
            }
        });
        return result;
    }

    private ChannelFuture connect(Bootstrap bootstrap, SocketAddress route) {
        if (route instanceof UnixDomainSocketAddress file) {
            boolean isNative = unixChannelType != NioDomainSocketChannel.class;
            return bootstrap
                    .channel(unixChannelType)
                    .connect(isNative ? new DomainSocketAddress(file.getPath().toString()) : file);
        }
        bootstrap
                .channel(tcpChannelType)
                .option(ChannelOption.TCP_NODELAY, true)
                .option(ChannelOption.SO_KEEPALIVE, true);
        TcpKeepAlive.setTimes(tcpChannelType, bootstrap::option);
        if (source != null) {
            bootstrap.localAddress(source, /* inetPort= */ 0);
        }
        return bootstrap.connect(route instanceof Tunnel tunnel ? tunnel.serverAddress() : route);
    }

    private static Throwable mentionProxyInFailure(SocketAddress route, Throwable failure) {
        return route instanceof Tunnel tunnel ? tunnel.failure(failure) : failure;
    }

    /**
     * Waits until the server is reached, which includes a proxy's handshake, and then replaces
     * itself with the caller's handlers.
     */
    private final class ConnectHandler extends ChannelInboundHandlerAdapter {
        private final SocketAddress route;
        private final Initializer initializer;
        private final Promise<Channel> result;

        ConnectHandler(SocketAddress route, Initializer initializer, Promise<Channel> result) {
            this.route = route;
            this.initializer = initializer;
            this.result = result;
        }

        @Override
        public void handlerAdded(ChannelHandlerContext ctx) {
            if (route instanceof Tunnel tunnel) {
                ctx.pipeline().addFirst(tunnel.handler(connectTimeoutMillis));
            }
        }

        @Override
        public void channelActive(ChannelHandlerContext ctx) throws Exception {
            if (!(route instanceof Tunnel)) {
                onServerReached(ctx);
            }
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
            if (route instanceof Tunnel && event instanceof ProxyConnectionEvent) {
                onServerReached(ctx);
            }
        }

        private void onServerReached(ChannelHandlerContext ctx) throws Exception {
            if (!result.setUncancellable() || result.isDone()) {
                var _ = ctx.close();
                return;
            }
            initializer.addHandlers(ctx.channel());
            ctx.fireChannelActive();
            ctx.pipeline().remove(this);
            result.trySuccess(ctx.channel());
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            result.tryFailure(mentionProxyInFailure(route, cause));
        }
    }
}
