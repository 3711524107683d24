package dev.plinth.server.sockets;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.ReflectiveChannelFactory;
import io.netty.channel.ServerChannel;
import io.netty.channel.unix.UnixChannel;
import java.io.IOException;
import java.net.SocketAddress;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;

/**
 * A bound socket that accepts connections only when it is told to. Until then, the kernel completes
 * them and keeps them in its queue, so their clients wait instead of being refused. Any thread.
 */
public final class ListeningSocket implements AutoCloseable {

    /** Adds the handlers of an accepted connection, on its event loop. */
    @FunctionalInterface
    public interface ConnectionInitializer {
        /** Closes each connection at once. */
        ConnectionInitializer CLOSE =
                connection -> {
                    var _ = connection.close();
                };

        void initialize(Channel connection) throws IOException;
    }

    private final Channel channel;
    private final AtomicReference<ConnectionInitializer> initializer;

    private ListeningSocket(Channel channel, AtomicReference<ConnectionInitializer> initializer) {
        this.channel = channel;
        this.initializer = initializer;
    }

    /**
     * Binds the address, without accepting yet.
     *
     * @param bootstrap has the event loops, the type of socket and the options
     * @throws IOException if the address cannot be bound
     */
    public static ListeningSocket bind(ServerBootstrap bootstrap, SocketAddress address)
            throws IOException {
        return open(bootstrap, ready -> ready.bind(address));
    }

    /**
     * Wraps a socket that is listening already, without accepting yet.
     *
     * @param bootstrap must have a channel factory that returns that socket
     */
    public static ListeningSocket adopt(ServerBootstrap bootstrap) throws IOException {
        return open(bootstrap, ServerBootstrap::register);
    }

    private static ListeningSocket open(
            ServerBootstrap bootstrap, Function<ServerBootstrap, ChannelFuture> bindOrRegister)
            throws IOException {
        AtomicReference<ConnectionInitializer> initializer =
                new AtomicReference<>(ConnectionInitializer.CLOSE);
        bootstrap
                .option(ChannelOption.AUTO_READ, false)
                .childHandler(
                        new ChannelInitializer<Channel>() {
                            @Override
                            protected void initChannel(Channel connection) throws IOException {
                                Objects.requireNonNull(initializer.get()).initialize(connection);
                            }
                        });
        ChannelFuture bound = bindOrRegister.apply(bootstrap).awaitUninterruptibly();
        if (!bound.isSuccess()) {
            throw new IOException(String.valueOf(bound.cause().getMessage()), bound.cause());
        }
        return new ListeningSocket(bound.channel(), initializer);
    }

    /** A socket that nobody can connect to. It gets its connections through {@link #serve}. */
    public static ListeningSocket unbound(
            EventLoopGroup loops, Class<? extends ServerChannel> type) {
        Channel channel = new ReflectiveChannelFactory<>(type).newChannel();
        loops.register(channel).syncUninterruptibly();
        return new ListeningSocket(channel, new AtomicReference<>(ConnectionInitializer.CLOSE));
    }

    /** Treats a connection that another socket has just accepted as one of this socket's. */
    public void serve(Channel connection) throws IOException {
        Objects.requireNonNull(initializer.get()).initialize(connection);
    }

    /** Accepts the waiting connections and all further ones. */
    public void startAccepting(ConnectionInitializer newInitializer) {
        initializer.set(newInitializer);
        channel.config().setAutoRead(true);
    }

    /** Leaves further connections in the kernel's queue, until the next {@link #startAccepting}. */
    public void pause() {
        channel.config().setAutoRead(false);
    }

    /** The socket's file descriptor; empty unless it uses the native transport. */
    public OptionalInt descriptor() {
        return channel instanceof UnixChannel unix
                ? OptionalInt.of(unix.fd().intValue())
                : OptionalInt.empty();
    }

    /**
     * Accepts no more, and leaves the {@link #descriptor} to the caller. From now on, closing this
     * object or its channel does nothing, because Netty would otherwise close the descriptor, and
     * also remove the file of a Unix socket.
     */
    public void detach() {
        channel.pipeline()
                .addFirst(
                        new ChannelOutboundHandlerAdapter() {
                            @Override
                            public void read(ChannelHandlerContext ctx) {}

                            @Override
                            public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
                                promise.setSuccess();
                            }
                        });
        channel.deregister().awaitUninterruptibly();
    }

    public Channel channel() {
        return channel;
    }

    /**
     * Closes the socket. That resets the connections in the kernel's queue, and leaves the accepted
     * ones open.
     */
    @Override
    public void close() {
        if (!channel.closeFuture().isDone()) {
            channel.close().awaitUninterruptibly();
        }
    }
}
