package dev.plinth.server.replication.peer.http;

import dev.plinth.server.http2.ConnectionMemory;
import dev.plinth.server.outbound.TcpKeepAlive;
import dev.plinth.server.sockets.ListeningSocket;
import dev.plinth.server.threads.FairRecvAllocator;
import dev.plinth.server.tls.ServerTls;
import dev.plinth.walio.io.SystemClock;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.timeout.IdleStateHandler;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Accepts connections from other members on one address. Closes a connection on an invalid request.
 */
public final class PeerListener implements AutoCloseable {
    private static final int LINE_BYTES_MAX = 4096;
    private static final int HEADER_BYTES_MAX = 64 << 10;
    private static final int CHUNK_BYTES_MAX = 64 << 10;

    private static final int READ_BYTES_MIN = 64;
    private static final int READ_BYTES_MAX = 64 << 10;

    private final ListeningSocket socket;

    private final ChannelGroup connections;

    private PeerListener(ListeningSocket socket, ChannelGroup connections) {
        this.socket = socket;
        this.connections = connections;
    }

    /**
     * Starts listening.
     *
     * @param options options for the listening socket
     * @param readTimeoutNanos how long a connection may be silent before {@link PeerConnection} may
     *     close it
     * @param tls for accepted connections; null for plain HTTP
     * @throws IOException if the address cannot be bound
     */
    public static PeerListener start(
            SocketAddress address,
            EventLoopGroup group,
            Class<? extends ServerChannel> kind,
            Map<ChannelOption<Boolean>, Boolean> options,
            long readTimeoutNanos,
            @Nullable ServerTls tls,
            PeerRequests requests)
            throws IOException {
        return start(
                bind(address, group, kind, options),
                readTimeoutNanos,
                tls,
                requests,
                /* clientSetup= */ () -> null,
                /* onAccepted= */ _ -> {});
    }

    /**
     * Binds a socket for the connections of other members. It accepts no connections yet.
     *
     * @throws IOException if the address cannot be bound
     */
    public static ListeningSocket bind(
            SocketAddress address,
            EventLoopGroup group,
            Class<? extends ServerChannel> kind,
            Map<ChannelOption<Boolean>, Boolean> options)
            throws IOException {
        ServerBootstrap bootstrap = new ServerBootstrap().group(group).channel(kind);
        if (address instanceof InetSocketAddress) {
            bootstrap
                    .childOption(ChannelOption.TCP_NODELAY, true)
                    .childOption(ChannelOption.SO_KEEPALIVE, true);
            TcpKeepAlive.setTimes(kind, bootstrap::childOption);
        }
        options.forEach(bootstrap::option);
        return ListeningSocket.bind(bootstrap, address);
    }

    /**
     * Starts accepting on a socket from {@link #bind}.
     *
     * @param clientSetup returns the setup for a gRPC client that connects to this port without
     *     TLS, or null to refuse such clients
     * @param onAccepted sees each connection before it gets its handlers
     */
    public static PeerListener start(
            ListeningSocket socket,
            long readTimeoutNanos,
            @Nullable ServerTls tls,
            PeerRequests requests,
            Supplier<ListeningSocket.@Nullable ConnectionInitializer> clientSetup,
            Consumer<Channel> onAccepted) {
        ChannelGroup connections =
                new DefaultChannelGroup(socket.channel().eventLoop(), /* stayClosed= */ true);
        // Limits each read, so that one connection cannot hold up the others on its event loop.
        FairRecvAllocator reads =
                new FairRecvAllocator(READ_BYTES_MIN, READ_BYTES_MAX, new SystemClock());
        socket.startAccepting(connection -> {
            onAccepted.accept(connection);
            connection.config().setRecvByteBufAllocator(reads);
            if (tls == null) {
                connection.pipeline().addLast(new ClientSniffer(clientSetup));
            }
            connection
                    .pipeline()
                    .addLast(new IdleStateHandler(readTimeoutNanos, 0, 0, TimeUnit.NANOSECONDS));
            if (tls != null) {
                tls.addTlsHandlers(connection);
                connection.pipeline().addLast(ConnectionMemory.newHandshakeEnd());
            }
            connection
                    .pipeline()
                    .addLast(new HttpServerCodec(LINE_BYTES_MAX, HEADER_BYTES_MAX, CHUNK_BYTES_MAX))
                    .addLast(new PeerConnection(requests));
            connections.add(connection);
        });
        return new PeerListener(socket, connections);
    }

    @Override
    public void close() {
        socket.close();
    }

    /** Closes the listening socket, as {@link #close} does, and also the open connections. */
    public void closeWithConnections() {
        close();
        connections.close().awaitUninterruptibly();
    }

    /**
     * Stops accepting and ends the open connections, so that the other members reconnect. The
     * socket stays bound, for the next listener that is started on it.
     */
    public void pauseAndDisconnect() {
        socket.pause();
        connections.close().awaitUninterruptibly();
    }
}
