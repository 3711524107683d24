package dev.plinth.client.engine;

import dev.plinth.server.outbound.Sockets;
import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.TimeUnit;

/**
 * A Netty event loop with one thread for a client's connections, and the socket classes that fit
 * it. Close the connections before you close this. Any thread may use it.
 */
public final class EventLoops implements AutoCloseable {
    private static final int CONNECT_TIMEOUT_MILLIS = 30_000;

    private final MultiThreadIoEventLoopGroup group;
    private final Class<? extends Channel> tcpChannelClass;
    private final Class<? extends Channel> unixChannelClass;

    private EventLoops(
            IoHandlerFactory handlers,
            Class<? extends Channel> tcpChannelClass,
            Class<? extends Channel> unixChannelClass) {
        this.group =
                new MultiThreadIoEventLoopGroup(
                        /* nThreads= */ 1,
                        new DefaultThreadFactory("plinth-client-io", /* daemon= */ true),
                        handlers);
        this.tcpChannelClass = tcpChannelClass;
        this.unixChannelClass = unixChannelClass;
    }

    /** Uses Java's selector, which needs no native library. */
    public static EventLoops selector() {
        return new EventLoops(
                NioIoHandler.newFactory(), NioSocketChannel.class, NioDomainSocketChannel.class);
    }

    /** Uses epoll, which costs less per message, if its native library is available. */
    public static EventLoops fastest() {
        return Epoll.isAvailable()
                ? new EventLoops(
                        EpollIoHandler.newFactory(),
                        EpollSocketChannel.class,
                        EpollDomainSocketChannel.class)
                : selector();
    }

    /** The group that has the one event loop. */
    public EventLoopGroup group() {
        return group;
    }

    /** The socket classes and options that work with this event loop. */
    Sockets sockets() {
        return new Sockets(
                tcpChannelClass, unixChannelClass, CONNECT_TIMEOUT_MILLIS, /* source= */ null);
    }

    /** Tells the thread to stop, and does not wait for that. */
    @Override
    public void close() {
        var _ = group.shutdownGracefully(/* quietPeriod= */ 0, /* timeout= */ 0, TimeUnit.SECONDS);
    }
}
