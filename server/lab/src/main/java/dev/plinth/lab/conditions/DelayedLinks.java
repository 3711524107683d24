package dev.plinth.lab.conditions;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Adds latency between the members of a local cluster. It forwards TCP connections on loopback and
 * holds back all bytes for half a round trip in each direction. Unlike the kernel's traffic
 * control, this needs no root and leaves the clients' connections alone.
 */
public final class DelayedLinks implements AutoCloseable {
    /**
     * Reading pauses while this many bytes wait to be written to the other side, like TCP with a
     * full window.
     */
    private static final WriteBufferWaterMark WINDOW = new WriteBufferWaterMark(2 << 20, 4 << 20);

    private final EventLoopGroup eventLoop =
            new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
    private final long delayNanos;

    /** Sets the delay. {@link #forward} creates the links. */
    public DelayedLinks(Duration roundTrip) {
        delayNanos = roundTrip.toNanos() / 2;
    }

    /**
     * Listens at a port on loopback, and forwards each connection to {@code targetPort}, with the
     * delay.
     */
    public void forward(int port, int targetPort) throws IOException {
        ChannelFuture bound =
                new ServerBootstrap()
                        .group(eventLoop)
                        .channel(EpollServerSocketChannel.class)
                        // Reading begins once the connection to the target is open.
                        .childOption(ChannelOption.AUTO_READ, false)
                        .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, WINDOW)
                        .childHandler(
                                new ChannelInitializer<Channel>() {
                                    @Override
                                    protected void initChannel(Channel accepted) {
                                        connect(accepted, targetPort);
                                    }
                                })
                        .bind(InetAddress.getLoopbackAddress(), port)
                        .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            throw new IOException(
                    "cannot listen on port " + port + ": " + bound.cause(), bound.cause());
        }
    }

    private void connect(Channel accepted, int targetPort) {
        ChannelFuture dialled =
                new Bootstrap()
                        .group(eventLoop)
                        .channel(EpollSocketChannel.class)
                        .option(ChannelOption.WRITE_BUFFER_WATER_MARK, WINDOW)
                        .handler(new Forwarder(accepted))
                        .connect(InetAddress.getLoopbackAddress(), targetPort);
        accepted.pipeline().addLast(new Forwarder(dialled.channel()));
        var _ =
                dialled.addListener(outcome -> {
                    if (outcome.isSuccess()) {
                        accepted.config().setAutoRead(true);
                    } else {
                        var _ = accepted.close();
                    }
                });
    }

    /**
     * Passes on what one side of a connection receives. The bytes keep their order, because tasks
     * with the same delay run in order.
     */
    private final class Forwarder extends ChannelInboundHandlerAdapter {
        private final Channel other;

        Forwarder(Channel other) {
            this.other = other;
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object bytes) {
            runAfterDelay(() -> {
                var _ = other.writeAndFlush(bytes);
            });
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext context) {
            other.config().setAutoRead(context.channel().isWritable());
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            runAfterDelay(() -> {
                var _ = other.close();
            });
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            // A member has reset its connection. Closing it also closes the other member's
            // connection.
            var _ = context.close();
        }

        private void runAfterDelay(Runnable task) {
            var _ = other.eventLoop().schedule(task, delayNanos, TimeUnit.NANOSECONDS);
        }
    }

    @Override
    public void close() {
        eventLoop.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
    }
}
