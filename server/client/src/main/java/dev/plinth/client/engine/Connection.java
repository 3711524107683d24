package dev.plinth.client.engine;

import dev.plinth.server.handshake.Dialer;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ReflectiveChannelFactory;
import java.io.IOException;
import java.net.InetAddress;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * The channel to all servers, and the thread that serves its sockets. gRPC itself only retries
 * calls that no server has seen.
 */
final class Connection implements AutoCloseable {
    private static final int TERMINATION_SECONDS = 10;

    private final EngineSettings settings;
    private final EndpointList endpoints;
    private final ManagedChannel channel;

    /** Null for plain text. */
    private final @Nullable Dialer tls;

    /** Null if the caller supplied the event loops. */
    private final @Nullable EventLoops own;

    private Connection(
            EngineSettings settings,
            EndpointList endpoints,
            ManagedChannel channel,
            @Nullable Dialer tls,
            @Nullable EventLoops own) {
        this.settings = settings;
        this.endpoints = endpoints;
        this.channel = channel;
        this.tls = tls;
        this.own = own;
    }

    /**
     * Creates the channel without connecting.
     *
     * @param shared the caller's event loops; null for one that ends with the connection
     */
    static Connection open(EngineSettings settings, @Nullable EventLoops shared)
            throws IOException, GeneralSecurityException {
        EventLoops loops = shared == null ? EventLoops.selector() : shared;
        EventLoops own = shared == null ? loops : null;
        try {
            EndpointList endpoints =
                    new EndpointList(
                            settings.endpoints(),
                            Connection::startLookup,
                            InetAddress::getAllByName);
            NettyChannelBuilder builder =
                    NettyChannelBuilder.forTarget(EndpointList.SCHEME + ":///")
                            .eventLoopGroup(loops.group());
            Dialer tls =
                    encrypt(
                            builder,
                            settings,
                            loops.sockets(settings.endpoints().getFirst().isUnix()));
            configure(builder, settings, endpoints);
            ManagedChannel channel = builder.build();
            if (tls != null) {
                tls.onFallback(channel::resetConnectBackoff);
            }
            return new Connection(settings, endpoints, channel, tls, own);
        } catch (IOException | GeneralSecurityException | RuntimeException e) {
            if (own != null) {
                own.close();
            }
            throw e;
        }
    }

    /**
     * A lookup blocks in native code. It would stop the sockets on the thread that asks for it, and
     * occupy one of the few carriers on a virtual thread.
     */
    private static void startLookup(Runnable lookup) {
        var _ = Thread.ofPlatform().name("plinth-client-lookup").daemon().start(lookup);
    }

    // A name resolver is the only way to give a channel an address list that changes at run
    // time.
    @SuppressWarnings("deprecation")
    private static void configure(
            NettyChannelBuilder builder, EngineSettings settings, EndpointList endpoints) {
        if (settings.callbacks() == null) {
            builder.directExecutor();
        } else {
            builder.executor(settings.callbacks());
        }
        builder.nameResolverFactory(endpoints)
                .maxInboundMessageSize(settings.receiveBytesMax())
                .defaultLoadBalancingPolicy(settings.spreadsCalls() ? "round_robin" : "pick_first")
                .disableServiceConfigLookUp();
        if (settings.checksHealth()) {
            builder.defaultServiceConfig(Map.of("healthCheckConfig", Map.of("serviceName", "")));
        }
        if (settings.keepAliveTime().isPositive()) {
            builder.keepAliveTime(settings.keepAliveTime().toNanos(), TimeUnit.NANOSECONDS)
                    .keepAliveTimeout(settings.keepAliveTimeout().toNanos(), TimeUnit.NANOSECONDS)
                    .keepAliveWithoutCalls(settings.probesIdle());
        }
    }

    private static @Nullable Dialer encrypt(
            NettyChannelBuilder builder, EngineSettings settings, Class<? extends Channel> sockets)
            throws IOException, GeneralSecurityException {
        if (!settings.encrypts()) {
            builder.channelType(sockets).usePlaintext();
            return null;
        }
        TlsFiles tls = settings.tls();
        TlsFiles chosen = tls == null ? TlsFiles.NONE : tls;
        Dialer dialer = chosen.context();
        ChannelFactory<? extends Channel> plain = new ReflectiveChannelFactory<>(sockets);
        builder.sslContext(dialer).channelFactory(() -> dialer.watch(plain.newChannel()));
        if (chosen.serverName() != null) {
            builder.overrideAuthority(chosen.serverName());
        }
        return dialer;
    }

    /** Adds to the status of a call that ran out of time why TLS connections fail, if they do. */
    Status explained(Status status) {
        List<String> reasons = tls == null ? List.of() : tls.failures();
        if (reasons.isEmpty() || status.getCode() != Status.Code.DEADLINE_EXCEEDED) {
            return status;
        }
        String text = String.join("; ", reasons);
        return status.withDescription("context deadline exceeded: " + text)
                .withCause(new SSLException(text));
    }

    EndpointList endpoints() {
        return endpoints;
    }

    ManagedChannel channel() {
        return channel;
    }

    /** Fails all open calls. Running tasks are left to finish. */
    @Override
    public void close() {
        channel.shutdownNow();
        if (own != null) {
            settings.tasks().execute(() -> endAfterChannel(own));
        }
    }

    /**
     * Stops the event loop after the channel has terminated, or after {@link #TERMINATION_SECONDS}.
     */
    private void endAfterChannel(EventLoops loops) {
        try {
            boolean isDone = channel.awaitTermination(TERMINATION_SECONDS, TimeUnit.SECONDS);
            assert isDone || channel.isShutdown() : "the channel was not shut down";
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        loops.close();
    }
}
