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
 * @param tcp the type of TCP socket that suits the event loops
 * @param unix the type of Unix socket that suits them
 * @param connectMillis time limit for connecting, and again for a proxy's response; 0 for none
 * @param source local address for TCP; null lets the system choose
 */
public record Sockets(
        Class<? extends Channel> tcp,
        Class<? extends Channel> unix,
        int connectMillis,
        @Nullable InetAddress source) {
    /**
     * Adds the handlers to a connection that has reached its server. They then get the event {@code
     * channelActive}.
     */
    @FunctionalInterface
    public interface SetUp {
        /** Adds the handlers. If it throws, the connection is closed. */
        void addHandlers(Channel connection) throws Exception;
    }

    /** Sockets for event loops that use Java's NIO selector. */
    public static Sockets ofSelector(int connectMillis) {
        return new Sockets(
                NioSocketChannel.class,
                NioDomainSocketChannel.class,
                connectMillis,
                /* source= */ null);
    }

    /**
     * Connects to {@code way}, which is a TCP address, a Unix socket or a {@link Tunnel}.
     * Cancelling the future ends the attempt.
     */
    Future<Channel> open(SocketAddress way, EventLoop loop, SetUp setUp) {
        Promise<Channel> result = loop.newPromise();
        SocketAddress firstHop = way instanceof Tunnel tunnel ? tunnel.entrance() : way;
        if (firstHop instanceof InetSocketAddress host && host.isUnresolved()) {
            // Fail here, because Netty would look the name up on the event loop, and block it.
            return result.setFailure(
                    withProxyNamed(
                            way,
                            new UnknownHostException(host.getHostString() + ": no such host")));
        }
        Bootstrap bootstrap =
                new Bootstrap()
                        .group(loop)
                        .disableResolver()
                        .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, connectMillis)
                        .handler(new Arrival(way, setUp, result));
        ChannelFuture connecting = connect(bootstrap, way);
        connecting.addListener(done -> {
            if (!done.isSuccess()) {
                result.tryFailure(withProxyNamed(way, done.cause()));
            }
        });
        result.addListener(done -> {
            if (!done.isSuccess() && connecting.channel().isRegistered()) {
                var _ = connecting.channel().close();
            }
        });
        return result;
    }

    private ChannelFuture connect(Bootstrap bootstrap, SocketAddress way) {
        if (way instanceof UnixDomainSocketAddress file) {
            boolean isNative = unix != NioDomainSocketChannel.class;
            return bootstrap
                    .channel(unix)
                    .connect(isNative ? new DomainSocketAddress(file.getPath().toString()) : file);
        }
        bootstrap
                .channel(tcp)
                .option(ChannelOption.TCP_NODELAY, true)
                .option(ChannelOption.SO_KEEPALIVE, true);
        if (source != null) {
            bootstrap.localAddress(source, /* inetPort= */ 0);
        }
        return bootstrap.connect(way instanceof Tunnel tunnel ? tunnel.exit() : way);
    }

    private static Throwable withProxyNamed(SocketAddress way, Throwable failure) {
        return way instanceof Tunnel tunnel ? tunnel.failure(failure) : failure;
    }

    /**
     * Waits until the server is reached, which includes a proxy's handshake, and then replaces
     * itself with the caller's handlers.
     */
    private final class Arrival extends ChannelInboundHandlerAdapter {
        private final SocketAddress way;
        private final SetUp setUp;
        private final Promise<Channel> result;

        Arrival(SocketAddress way, SetUp setUp, Promise<Channel> result) {
            this.way = way;
            this.setUp = setUp;
            this.result = result;
        }

        @Override
        public void handlerAdded(ChannelHandlerContext ctx) {
            if (way instanceof Tunnel tunnel) {
                ctx.pipeline().addFirst(tunnel.handler(connectMillis));
            }
        }

        @Override
        public void channelActive(ChannelHandlerContext ctx) throws Exception {
            if (!(way instanceof Tunnel)) {
                arrive(ctx);
            }
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext ctx, Object event) throws Exception {
            if (way instanceof Tunnel && event instanceof ProxyConnectionEvent) {
                arrive(ctx);
            }
        }

        private void arrive(ChannelHandlerContext ctx) throws Exception {
            if (!result.setUncancellable() || result.isDone()) {
                var _ = ctx.close();
                return;
            }
            setUp.addHandlers(ctx.channel());
            ctx.fireChannelActive();
            ctx.pipeline().remove(this);
            result.trySuccess(ctx.channel());
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            result.tryFailure(withProxyNamed(way, cause));
        }
    }
}
