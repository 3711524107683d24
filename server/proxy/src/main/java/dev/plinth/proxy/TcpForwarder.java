package dev.plinth.proxy;

import dev.plinth.server.clients.budget.ConnectionPool;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.listener.ConnectionCharges;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.observability.Log;
import dev.plinth.server.outbound.Connector;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.outbound.Sockets;
import dev.plinth.server.outbound.TcpKeepAlive;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.nio.channels.ServerSocketChannel;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;

/**
 * Forwards each connection to one of the servers, until either side closes it. A server that cannot
 * be reached gets no more connections until a later attempt succeeds. Like etcd's gateway, it
 * ignores variables such as {@code HTTP_PROXY}.
 *
 * <p>It cannot see calls. For its limit of connections, each read from a client counts as a
 * request, and a client is admitted when its server has sent something.
 *
 * <p>A client's connection and the one to its server share an event loop.
 */
final class TcpForwarder implements AutoCloseable {
    private final ServerSocketChannel listener;
    private final RemoteChoice remotes;
    private final Duration retryDelay;
    private final Connector connector;
    private final Log log;
    private final ConnectionCharges charges;
    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(
                    Runtime.getRuntime().availableProcessors(), NioIoHandler.newFactory());
    private final CountDownLatch closed = new CountDownLatch(1);

    /**
     * @param listener already bound; closed with this object
     * @param retryDelay pause between attempts to reach failed servers
     * @param dialTimeout how long a server may take to accept a connection before it counts as
     *     failed
     */
    TcpForwarder(
            ServerSocketChannel listener,
            RemoteChoice remotes,
            Duration retryDelay,
            Duration dialTimeout,
            MemoryBudget memory,
            Log log) {
        this.charges = new ConnectionCharges(memory, ConnectionPool.Port.CLIENTS);
        this.connector =
                new Connector(
                        RouteResolver.DIRECT,
                        Sockets.forNio((int) dialTimeout.toMillis()),
                        /* onProxyBypass= */ null);
        this.listener = listener;
        this.remotes = remotes;
        this.retryDelay = retryDelay;
        this.log = log;
    }

    /** Forwards connections until this object is closed. */
    void serve() throws IOException {
        log.info(
                "ready to proxy client requests",
                "endpoints",
                remotes.all().stream().map(RemoteServer::address).toList());
        var _ = Thread.ofVirtual().name("gateway-retry").start(this::retryFailedUntilClosed);
        try {
            while (true) {
                NioSocketChannel client = new NioSocketChannel(listener.accept());
                client.config().setAutoRead(false);
                // Accept the next client only when the pool has made room for this one.
                EventLoop loop = loops.next();
                loop.submit(() -> register(loop, client)).awaitUninterruptibly();
            }
        } catch (IOException | RejectedExecutionException e) {
            if (closed.getCount() > 0) {
                throw e;
            }
        }
    }

    private void register(EventLoop loop, NioSocketChannel client) {
        loop.register(client)
                .addListener(_ -> {
                    charges.add(client, /* hasTls= */ false);
                    forward(client);
                });
    }

    /** Connects the client to the first server that can be reached. */
    private void forward(NioSocketChannel client) {
        RemoteServer remote = client.isOpen() ? remotes.next() : null;
        if (remote == null) {
            var _ = client.close();
            return;
        }
        Sockets.Initializer installCopiers =
                server -> {
                    ConnectionActivity activity = ConnectionActivity.of(client);
                    Runnable onRequest =
                            () -> {
                                activity.countRequest();
                                activity.markIdle();
                            };
                    server.pipeline().addLast(new Copier(client, activity::admit));
                    client.pipeline().addLast(new Copier(server, onRequest));
                    TcpKeepAlive.setTimes(client.getClass(), client.config()::setOption);
                    client.config().setKeepAlive(true).setAutoRead(true);
                };
        connector
                .connect(
                        remote.endpoint(),
                        /* isSecure= */ false,
                        client.eventLoop(),
                        installCopiers)
                .addListener(attempt -> {
                    if (!attempt.isSuccess() && client.isOpen()) {
                        deactivate("deactivated endpoint", remote, attempt.cause());
                        forward(client);
                    } else if (attempt.isSuccess() && !client.isOpen()) {
                        // The client was closed before it had its copier.
                        var _ = ((Channel) attempt.getNow()).close();
                    }
                });
    }

    private void deactivate(String message, RemoteServer remote, Throwable cause) {
        remote.setActive(false);
        log.warn(
                message,
                "address",
                remote.address(),
                "interval",
                retryDelay,
                "error",
                String.valueOf(cause.getMessage()));
    }

    /**
     * Copies what its channel receives to the other channel. When its channel closes, it closes the
     * other one too, as etcd does.
     */
    private static final class Copier extends ChannelInboundHandlerAdapter {
        private final Channel other;
        private final Runnable onRead;

        Copier(Channel other, Runnable onRead) {
            this.onRead = onRead;
            this.other = other;
        }

        @Override
        public void channelRead(ChannelHandlerContext ctx, Object bytes) {
            onRead.run();
            other.writeAndFlush(bytes)
                    .addListener(written -> {
                        if (!written.isSuccess()) {
                            var _ = ctx.close();
                        }
                    });
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext ctx) {
            other.config().setAutoRead(ctx.channel().isWritable());
        }

        @Override
        public void channelInactive(ChannelHandlerContext ctx) {
            other.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            var _ = ctx.close();
        }
    }

    private void retryFailedUntilClosed() {
        try {
            while (!closed.await(retryDelay.toNanos(), TimeUnit.NANOSECONDS)) {
                retryFailed();
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Tries to reach each failed server once. The attempts run in parallel, so that an unresponsive
     * server delays no other.
     */
    void retryFailed() {
        try (ExecutorService attempts = Executors.newVirtualThreadPerTaskExecutor()) {
            remotes.all().stream()
                    .filter(remote -> !remote.isActive())
                    .forEach(remote -> attempts.execute(() -> retry(remote)));
        }
    }

    private void retry(RemoteServer remote) {
        Future<Channel> attempt =
                connector
                        .connect(remote.endpoint(), /* isSecure= */ false, loops.next(), _ -> {})
                        .awaitUninterruptibly();
        if (attempt.isSuccess()) {
            var _ = attempt.getNow().close();
            remote.setActive(true);
            log.info("activated", "address", remote.address());
        } else {
            deactivate(
                    "failed to activate endpoint (stay inactive for another interval)",
                    remote,
                    attempt.cause());
        }
    }

    /** Closes all connections. */
    @Override
    public void close() throws IOException {
        closed.countDown();
        var _ = loops.shutdownGracefully(0, 0, TimeUnit.SECONDS);
        listener.close();
    }
}
