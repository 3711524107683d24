package dev.plinth.lab.load;

import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollSocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * One event-loop thread and its connections. A measurement that sends, receives and counts on this
 * thread needs no locks and no hand-offs.
 */
final class LoopThread implements AutoCloseable {
    private final EventLoopGroup group =
            new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
    private final List<ManagedChannel> connections = new ArrayList<>();

    /** Opens a connection. Its callbacks run on the thread. */
    ManagedChannel connect(String endpoint) {
        ManagedChannel connection =
                NettyChannelBuilder.forTarget(endpoint)
                        .usePlaintext()
                        .eventLoopGroup(group)
                        .channelType(EpollSocketChannel.class)
                        .directExecutor()
                        .build();
        connections.add(connection);
        return connection;
    }

    /** Opens a connection for load. Only the thread may use it. */
    LoadConnection open(String endpoint) {
        return LoadConnection.open(group.next(), endpoint);
    }

    /** Runs tasks on the thread. */
    EventLoopGroup group() {
        return group;
    }

    @Override
    public void close() {
        connections.forEach(ManagedChannel::shutdownNow);
        group.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
    }
}
