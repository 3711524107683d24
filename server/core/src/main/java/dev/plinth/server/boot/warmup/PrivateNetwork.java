package dev.plinth.server.boot.warmup;

import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.Sockets;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.sockets.ListeningSocket;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.util.concurrent.Future;
import io.netty.util.concurrent.Promise;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The network of the temporary <em>scratch members</em> that the warm-up calls: TCP connections
 * whose two ends are both in this process. They are real sockets, because the JVM would discard
 * code that it has compiled for another type of channel at the first real call.
 *
 * <p>This network's port numbers are only names, and are never bound. Instead, each connection gets
 * a listening socket of its own on the loopback device. That socket exists until the expected
 * connection has arrived, and closes any other connection without reading it. So no other process
 * can talk to a scratch member. Thread-safe.
 */
public final class PrivateNetwork implements PeerDialer.ConnectFunction {
    private static final SocketAddress ANY_PORT =
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);

    private record Port(ListeningSocket socket, EventLoopGroup loops) {}

    private final SocketLoops sockets;
    private final Consumer<SocketAddress> onListening;
    private final Map<Integer, Port> ports = new ConcurrentHashMap<>();

    PrivateNetwork(SocketLoops sockets) {
        this(sockets, /* onListening= */ _ -> {});
    }

    /**
     * @param onListening learns each address just before this process connects to it
     */
    PrivateNetwork(SocketLoops sockets, Consumer<SocketAddress> onListening) {
        this.sockets = sockets;
        this.onListening = onListening;
    }

    /**
     * Returns the socket that gets the connections to a port.
     *
     * @param loops serve these connections
     */
    public ListeningSocket listen(int port, EventLoopGroup loops) {
        ListeningSocket socket = ListeningSocket.unbound(loops, sockets.serverChannel());
        ports.put(port, new Port(socket, loops));
        return socket;
    }

    @Override
    public Future<Channel> connect(
            Endpoint server, boolean isSecure, EventLoop loop, Sockets.Initializer initializer) {
        Port port = ports.get(server.port());
        if (port == null || !port.socket().channel().isOpen()) {
            return loop.newFailedFuture(new ConnectException("connection refused"));
        }
        return new Attempt(port, loop, initializer).start();
    }

    /**
     * Makes one connection. It binds the calling end first, so that its address is known. Then it
     * opens a listener that accepts only this address, and connects. This object is the handler of
     * the calling end until that end is connected.
     */
    private final class Attempt extends ChannelInboundHandlerAdapter {
        private final Port port;
        private final EventLoop loop;
        private final Sockets.Initializer initializer;
        private final Promise<Channel> result;
        private volatile @Nullable SocketAddress callerAddress;

        Attempt(Port port, EventLoop loop, Sockets.Initializer initializer) {
            this.port = port;
            this.loop = loop;
            this.initializer = initializer;
            this.result = loop.newPromise();
        }

        Future<Channel> start() {
            ChannelFuture caller =
                    new Bootstrap()
                            .group(loop)
                            .channel(sockets.socketChannel())
                            .option(ChannelOption.TCP_NODELAY, true)
                            .handler(this)
                            .bind(ANY_PORT);
            onSuccess(caller, this::listenFor);
            return result;
        }

        private void listenFor(Channel caller) {
            callerAddress = caller.localAddress();
            ChannelFuture bound =
                    new ServerBootstrap()
                            .group(loop, port.loops())
                            .channel(sockets.serverChannel())
                            .childOption(ChannelOption.TCP_NODELAY, true)
                            .childHandler(new AcceptFilter())
                            .bind(ANY_PORT);
            result.addListener(done -> {
                if (!done.isSuccess()) {
                    var _ = caller.close();
                }
            });
            onSuccess(
                    bound,
                    listener -> {
                        caller.closeFuture()
                                .addListener(_ -> {
                                    var _ = listener.close();
                                });
                        onListening.accept(listener.localAddress());
                        onSuccess(caller.connect(listener.localAddress()), _ -> {});
                    });
        }

        /**
         * Runs {@code next} with the step's channel if the step succeeds, and otherwise fails the
         * attempt.
         */
        private void onSuccess(ChannelFuture step, Consumer<Channel> next) {
            step.addListener(_ -> {
                if (step.isSuccess()) {
                    next.accept(step.channel());
                } else {
                    result.tryFailure(step.cause());
                }
            });
        }

        @Override
        public void channelActive(ChannelHandlerContext ctx) throws Exception {
            if (result.setUncancellable() && !result.isDone()) {
                initializer.addHandlers(ctx.channel());
                ctx.fireChannelActive();
                ctx.pipeline().remove(this);
                result.trySuccess(ctx.channel());
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            result.tryFailure(cause);
        }

        /**
         * Passes the expected connection to the port and closes the listener. Closes any other
         * connection.
         */
        private final class AcceptFilter extends ChannelInitializer<Channel> {
            @Override
            protected void initChannel(Channel connection) throws IOException {
                SocketAddress remote = connection.remoteAddress();
                if (remote != null && remote.equals(callerAddress)) {
                    var _ = connection.parent().close();
                    // Limit the unsent bytes as for real clients, so that long responses fill the
                    // socket.
                    if (sockets.isNative()) {
                        connection
                                .config()
                                .setOption(
                                        EpollChannelOption.TCP_NOTSENT_LOWAT,
                                        SocketLoops.UNSENT_BYTES_MAX);
                    }
                    port.socket().serve(connection);
                } else {
                    var _ = connection.close();
                }
            }
        }
    }
}
