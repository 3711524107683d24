package dev.plinth.server.outbound;

import dev.plinth.server.handshake.DialingSslContext;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.ReflectiveChannelFactory;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.net.SocketAddress;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Makes the gRPC channel to the servers of a cluster, and remembers why they cannot be reached.
 * gRPC does not give the reason to a call that waits for a connection. Thread-safe.
 */
public final class GrpcChannelFactory {
    private static final String USER_TIMEOUT =
            "io.netty.channel.epoll.EpollChannelOption#TCP_USER_TIMEOUT";

    private final EndpointList endpoints;
    private final RouteResolver routes;
    private final Sockets sockets;
    private final @Nullable DialingSslContext tls;
    private volatile @Nullable String proxyFailure;

    /**
     * Prepares a channel.
     *
     * @param tls null for plain text
     */
    public GrpcChannelFactory(
            List<Endpoint> servers,
            RouteResolver routes,
            Sockets sockets,
            @Nullable DialingSslContext tls) {
        this.endpoints = new EndpointList(servers, Connector::startLookup, routes);
        this.routes = routes;
        this.sockets = sockets;
        this.tls = tls;
    }

    /**
     * Creates the channel without connecting.
     *
     * @param options sets further options of the channel, other than addresses, sockets and TLS
     */
    @SuppressWarnings("deprecation") // only a resolver of our own can change the list at run time
    public ManagedChannel open(EventLoopGroup loops, Consumer<NettyChannelBuilder> options) {
        NettyChannelBuilder builder =
                NettyChannelBuilder.forTarget(EndpointList.SCHEME + ":///")
                        .nameResolverFactory(endpoints)
                        .disableServiceConfigLookUp()
                        .eventLoopGroup(loops);
        builder.withOption(ChannelOption.CONNECT_TIMEOUT_MILLIS, sockets.connectTimeoutMillis());
        if (sockets.tcpChannelType() == NioSocketChannel.class) {
            // Remove this option. gRPC sets it whenever epoll is available, and Netty would warn
            // that a NIO socket does not know it.
            builder.withOption(ChannelOption.valueOf(USER_TIMEOUT), null);
        }
        ChannelFactory<? extends Channel> plain = socketFactory();
        DialingSslContext dialer = tls;
        if (dialer == null) {
            builder.usePlaintext().channelFactory(plain);
        } else {
            builder.sslContext(dialer)
                    .channelFactory(() -> dialer.observeHandshake(plain.newChannel()));
        }
        options.accept(builder);
        ManagedChannel channel = builder.build();
        if (dialer != null) {
            dialer.onFallback(channel::resetConnectBackoff);
        }
        return channel;
    }

    /**
     * Returns a factory of plain TCP sockets, or of {@link RelayChannel}s if a proxy or a Unix
     * socket may be needed.
     */
    private ChannelFactory<? extends Channel> socketFactory() {
        boolean needsRelay =
                routes.hasProxyForGrpc() || endpoints.current().stream().anyMatch(Endpoint::isUnix);
        return needsRelay
                ? () -> new RelayChannel(sockets, this::recordProxyOutcome)
                : new ReflectiveChannelFactory<>(sockets.tcpChannelType());
    }

    private void recordProxyOutcome(SocketAddress route, @Nullable Throwable failure) {
        if (route instanceof Tunnel) {
            proxyFailure = failure == null ? null : failure.getMessage();
        }
    }

    /** The servers, which may be replaced at any time. */
    public EndpointList endpoints() {
        return endpoints;
    }

    /** Whether the last attempt to connect through a proxy has failed. */
    public boolean hasProxyFailure() {
        return proxyFailure != null;
    }

    /** Why a proxy or TLS keeps connections from working at present. */
    public List<String> failures() {
        return Stream.concat(
                        Stream.ofNullable(proxyFailure),
                        tls == null ? Stream.empty() : tls.failures().stream())
                .toList();
    }
}
