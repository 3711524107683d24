package dev.plinth.server.boot.formation;

import dev.plinth.server.config.DiscoveryConfig;
import dev.plinth.server.handshake.DialingSslContext;
import dev.plinth.server.handshake.TlsProfile;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.GrpcChannelFactory;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.outbound.Sockets;
import dev.plinth.server.tls.LoggingReloadListener;
import dev.plinth.server.tls.TlsException;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * The connection to the servers in {@code --discovery-endpoints}. As in etcd, the scheme of the
 * first one decides about TLS. Without a scheme, or with {@code unix}, any of the discovery's TLS
 * flags turns TLS on.
 */
record DiscoveryChannel(ManagedChannel channel, EventLoopGroup loop) implements AutoCloseable {
    /** Prepares the connection without connecting. */
    static DiscoveryChannel open(DiscoveryConfig discovery, RouteResolver routes, Log log)
            throws StartException {
        boolean hasTls =
                !discovery.isPlain()
                        || discovery.skipsVerification()
                        || Stream.of(discovery.certificate(), discovery.key(), discovery.caFile())
                                .anyMatch(Objects::nonNull);
        List<Endpoint> servers;
        try {
            servers =
                    discovery.endpoints().stream().map(text -> Endpoint.of(text, hasTls)).toList();
        } catch (IllegalArgumentException e) {
            throw new StartException("--discovery-endpoints: " + e.getMessage(), e);
        }
        GrpcChannelFactory channels =
                new GrpcChannelFactory(
                        servers,
                        routes,
                        Sockets.forNio(connectMillis(discovery.dialTimeoutNanos())),
                        servers.getFirst().usesTls(hasTls) ? tls(discovery, log) : null);
        EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
        return new DiscoveryChannel(
                channels.open(loop, builder -> configure(builder, discovery)), loop);
    }

    private static void configure(NettyChannelBuilder builder, DiscoveryConfig discovery) {
        // This policy connects to all servers at once, so one that does not respond delays nothing.
        builder.defaultLoadBalancingPolicy("round_robin");
        long pingNanos = discovery.pingIntervalNanos();
        long responseNanos = discovery.pingTimeoutNanos();
        if (pingNanos > 0 && responseNanos > 0) {
            builder.keepAliveTime(pingNanos, TimeUnit.NANOSECONDS)
                    .keepAliveTimeout(responseNanos, TimeUnit.NANOSECONDS);
        }
    }

    /**
     * Converts the dial timeout. It rounds up, because Netty uses whole milliseconds, and treats 0
     * as no limit.
     */
    private static int connectMillis(long nanos) {
        long millis = Math.ceilDiv(nanos, 1_000_000L);
        return Math.clamp(millis, 0, Integer.MAX_VALUE);
    }

    private static DialingSslContext tls(DiscoveryConfig discovery, Log log) throws StartException {
        Path certificate = discovery.certificate();
        Path key = discovery.key();
        if ((certificate == null) != (key == null)) {
            throw new StartException(
                    "KeyFile and CertFile must both be present[key: %s, cert: %s]"
                            .formatted(
                                    Objects.toString(key, ""), Objects.toString(certificate, "")));
        }
        try {
            TlsProfile profile =
                    TlsProfile.ofClient(
                            certificate,
                            key,
                            discovery.caFile(),
                            discovery.skipsVerification(),
                            TlsProfile.Offer.GRPC);
            return new DialingSslContext(
                    LoggingReloadListener.open(profile, InstantSource.system(), log),
                    why -> log.warn("cannot connect to the discovery service", "error", why));
        } catch (IOException | TlsException e) {
            throw new StartException("TLS of the discovery service: " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        channel.shutdownNow();
        var _ = loop.shutdownGracefully();
    }
}
