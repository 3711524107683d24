package dev.plinth.lab.load;

import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.handler.ssl.SslContext;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The event-loop thread on which a load generator runs its connections. A measurement that sends,
 * receives and counts on this thread needs no locks and no hand-offs.
 */
final class LoopThread implements AutoCloseable {
    private final EventLoopGroup group =
            new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());

    private final @Nullable SslContext tls;

    /** A thread whose connections use plain text. */
    LoopThread() {
        this(null);
    }

    LoopThread(@Nullable SslContext tls) {
        this.tls = tls;
    }

    /** Opens a connection for load. Only the event-loop thread may use it. */
    LoadConnection open(String endpoint) {
        return LoadConnection.open(group.next(), endpoint, tls);
    }

    /** Returns the group that consists of this one thread, to run tasks on it. */
    EventLoopGroup group() {
        return group;
    }

    @Override
    public void close() {
        group.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
    }
}
