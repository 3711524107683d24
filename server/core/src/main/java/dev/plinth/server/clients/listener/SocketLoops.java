package dev.plinth.server.clients.listener;

import dev.plinth.server.outbound.TcpKeepAlive;
import dev.plinth.server.sockets.ListeningSocket;
import dev.plinth.walio.io.OptionalCall;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.local.LocalAddress;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioChannelOption;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.net.UnixDomainSocketAddress;
import java.util.Map;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;

/**
 * The event loops for sockets, and the methods that create listening sockets on them. Uses native
 * epoll if its library can be loaded and its system calls are allowed, otherwise NIO.
 *
 * @param serverChannel the matching type of listening socket
 * @param socketChannel the matching type of client socket
 * @param sharesPorts whether other processes may listen on the same ports
 */
public record SocketLoops(
        EventLoopGroup group,
        Class<? extends ServerChannel> serverChannel,
        Class<? extends Channel> socketChannel,
        boolean sharesPorts)
        implements AutoCloseable {

    /**
     * How many unsent bytes the kernel accepts for a connection. By default, it accepts megabytes,
     * so a few hundred clients that do not read would make the server produce gigabytes. Data that
     * is already on its way does not count, so this does not slow down long responses.
     */
    public static final long UNSENT_BYTES_MAX = 128 << 10;

    /**
     * How many clients may share the {@link #peerLoop} after {@link #limitClientsOnPeerLoop}. A few
     * are allowed, because on that loop their writes need not be handed to another thread.
     */
    private static final int PEER_LOOP_CLIENTS_MAX = 32;

    private static final int BACKLOG = 4096;

    /** Starts event loops. Their listeners do not share ports with other processes. */
    public static SocketLoops open(int loops) {
        return open(loops, /* sharesPorts= */ false);
    }

    /** Starts event loops. */
    public static SocketLoops open(int loops, boolean sharesPorts) {
        return open(loops, sharesPorts, UnaryOperator.identity());
    }

    /**
     * Starts event loops.
     *
     * @param taskWrapper wraps the task that each loop's thread runs for its whole life
     */
    public static SocketLoops open(
            int loops, boolean sharesPorts, UnaryOperator<Runnable> taskWrapper) {
        ThreadFactory named = new DefaultThreadFactory("socket");
        ThreadFactory threads = work -> named.newThread(taskWrapper.apply(work));
        boolean epoll = hasEpoll();
        IoHandlerFactory handlers = epoll ? EpollIoHandler.newFactory() : NioIoHandler.newFactory();
        EventLoopGroup group = new BalancedLoops(loops, threads, handlers);
        return new SocketLoops(
                group,
                epoll ? EpollServerSocketChannel.class : NioServerSocketChannel.class,
                epoll ? EpollSocketChannel.class : NioSocketChannel.class,
                sharesPorts);
    }

    /**
     * Binds a listening socket for clients. It does not accept connections yet.
     *
     * @throws IOException if the address cannot be bound
     */
    public ListeningSocket bind(SocketAddress address) throws IOException {
        ServerBootstrap bootstrap =
                new ServerBootstrap().group(group).channel(serverChannel(address));
        if (!(address instanceof LocalAddress)) {
            bootstrap.option(ChannelOption.SO_BACKLOG, BACKLOG);
        }
        if (address instanceof InetSocketAddress) {
            setTcpOptions(bootstrap, /* isForPeers= */ false);
        }
        listeningOptions(address).forEach(bootstrap::option);
        return ListeningSocket.bind(bootstrap, address);
    }

    private void setTcpOptions(ServerBootstrap bootstrap, boolean isForPeers) {
        bootstrap
                .childOption(ChannelOption.TCP_NODELAY, true)
                .childOption(ChannelOption.SO_KEEPALIVE, true);
        TcpKeepAlive.setTimes(serverChannel, bootstrap::childOption);
        if (isNative() && !isForPeers) {
            bootstrap.childOption(EpollChannelOption.TCP_NOTSENT_LOWAT, UNSENT_BYTES_MAX);
        }
    }

    /** Whether loops will use epoll. Only then can they {@link #adopt} a socket. */
    public static boolean hasEpoll() {
        return Epoll.isAvailable() && OptionalCall.TIMERFD_CREATE.isAllowed();
    }

    /** Takes over the descriptor of a listening socket, and accepts no connections yet. */
    public ListeningSocket adopt(int descriptor, boolean isUnix, boolean isForPeers)
            throws IOException {
        ChannelFactory<ServerChannel> channel =
                () ->
                        isUnix
                                ? new EpollServerDomainSocketChannel(descriptor)
                                : new EpollServerSocketChannel(descriptor);
        ServerBootstrap bootstrap =
                new ServerBootstrap()
                        .group(isForPeers ? peerLoop() : group)
                        .channelFactory(channel);
        if (!isUnix) {
            setTcpOptions(bootstrap, isForPeers);
            bootstrap.option(EpollChannelOption.SO_REUSEPORT, sharesPorts);
        }
        return ListeningSocket.adopt(bootstrap);
    }

    /** Waits until the loops have set up the connections that were accepted so far. */
    public void awaitAccepted() {
        for (EventExecutor loop : group) {
            loop.submit(() -> {}).awaitUninterruptibly();
        }
    }

    /**
     * Returns the options for reusing and sharing the address of a listening socket. Only TCP has
     * any.
     */
    public Map<ChannelOption<Boolean>, Boolean> listeningOptions(SocketAddress address) {
        if (!(address instanceof InetSocketAddress)) {
            return Map.of();
        }
        if (!sharesPorts) {
            return Map.of(ChannelOption.SO_REUSEADDR, true);
        }
        ChannelOption<Boolean> reusePort =
                isEpoll()
                        ? EpollChannelOption.SO_REUSEPORT
                        : NioChannelOption.of(StandardSocketOptions.SO_REUSEPORT);
        return Map.of(ChannelOption.SO_REUSEADDR, true, reusePort, true);
    }

    /** The type of listening socket for an address, which may be a Unix socket. */
    public Class<? extends ServerChannel> serverChannel(SocketAddress address) {
        if (address instanceof InetSocketAddress || address instanceof LocalAddress) {
            return serverChannel;
        }
        return isEpoll()
                ? EpollServerDomainSocketChannel.class
                : NioServerDomainSocketChannel.class;
    }

    /**
     * The loop for all connections between members. A turn of raft that runs there sends its
     * messages without waking another thread.
     */
    public EventLoop peerLoop() {
        return (EventLoop) group.iterator().next();
    }

    /**
     * Keeps all but a few clients away from the {@link #peerLoop} from now on. Call this when that
     * loop carries the raft messages of many stores, which must not wait behind a flood of calls.
     * Half of those few places are kept for the clients of the ports that are open already.
     */
    public void limitClientsOnPeerLoop() {
        if (group instanceof BalancedLoops loops) {
            loops.limitFirstLoop(PEER_LOOP_CLIENTS_MAX);
        }
    }

    public SocketAddress unixAddress(String path) {
        return isEpoll() ? new DomainSocketAddress(path) : UnixDomainSocketAddress.of(path);
    }

    /** Whether these loops use epoll instead of NIO. */
    public boolean isNative() {
        return isEpoll();
    }

    private boolean isEpoll() {
        return serverChannel == EpollServerSocketChannel.class;
    }

    /** Stops the event loops and waits for them. */
    @Override
    public void close() {
        group.shutdownGracefully(/* quietPeriod= */ 0, /* timeout= */ 1, TimeUnit.SECONDS)
                .syncUninterruptibly();
    }
}
