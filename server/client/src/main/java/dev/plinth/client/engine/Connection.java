package dev.plinth.client.engine;

import dev.plinth.server.outbound.EndpointList;
import dev.plinth.server.outbound.GrpcChannelFactory;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.ConnectException;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * A client's gRPC channel to all servers, and the thread that serves its sockets. gRPC itself only
 * retries calls that no server has seen, and {@link RpcClient} decides about the others.
 */
final class Connection implements AutoCloseable {
    private static final int TERMINATION_SECONDS = 10;

    /**
     * After each failed attempt to connect, gRPC waits longer, up to two minutes, and it has no
     * setting for that. Calls would fail and leases expire long after the servers are back. So this
     * class resets the backoff at this interval while the channel reaches no server.
     */
    private static final int BACKOFF_RESET_SECONDS = 5;

    private final RpcClientSettings settings;
    private final GrpcChannelFactory channels;
    private final ManagedChannel channel;
    private final Future<?> backoffResets;

    /** The event loops that {@link #close} must stop; null if the caller supplied them. */
    private final @Nullable EventLoops ownedLoops;

    private Connection(
            RpcClientSettings settings,
            GrpcChannelFactory channels,
            ManagedChannel channel,
            ScheduledExecutorService timer,
            @Nullable EventLoops ownedLoops) {
        this.settings = settings;
        this.channels = channels;
        this.channel = channel;
        this.ownedLoops = ownedLoops;
        this.backoffResets =
                timer.scheduleWithFixedDelay(
                        () -> resetBackoffIfFailing(channel),
                        BACKOFF_RESET_SECONDS,
                        BACKOFF_RESET_SECONDS,
                        TimeUnit.SECONDS);
    }

    private static void resetBackoffIfFailing(ManagedChannel channel) {
        if (channel.getState(/* requestConnection= */ false)
                == ConnectivityState.TRANSIENT_FAILURE) {
            channel.resetConnectBackoff();
        }
    }

    /**
     * Creates the channel without connecting.
     *
     * @param shared the caller's event loops; null to create a loop that ends with the connection
     */
    static Connection open(RpcClientSettings settings, @Nullable EventLoops shared)
            throws IOException, GeneralSecurityException {
        EventLoops loops = shared == null ? EventLoops.selector() : shared;
        EventLoops ownedLoops = shared == null ? loops : null;
        try {
            TlsFiles files = Objects.requireNonNullElse(settings.tls(), TlsFiles.NONE);
            GrpcChannelFactory channels =
                    new GrpcChannelFactory(
                            settings.endpoints(),
                            settings.routes(),
                            loops.sockets(),
                            settings.encrypts() ? files.grpcContext() : null);
            ManagedChannel channel =
                    channels.open(loops.group(), builder -> configure(builder, settings));
            return new Connection(settings, channels, channel, loops.group(), ownedLoops);
        } catch (IOException | GeneralSecurityException | RuntimeException e) {
            if (ownedLoops != null) {
                ownedLoops.close();
            }
            throw e;
        }
    }

    private static void configure(NettyChannelBuilder builder, RpcClientSettings settings) {
        if (settings.callbackExecutor() == null) {
            builder.directExecutor();
        } else {
            builder.executor(settings.callbackExecutor());
        }
        builder.maxInboundMessageSize(settings.receiveBytesMax())
                .defaultLoadBalancingPolicy(settings.spreadsCalls() ? "round_robin" : "pick_first");
        if (settings.windowBytes() > 0) {
            builder.flowControlWindow(settings.windowBytes());
        }
        TlsFiles tls = settings.tls();
        if (settings.encrypts() && tls != null && tls.serverName() != null) {
            builder.overrideAuthority(tls.serverName());
        }
        if (settings.checksHealth()) {
            builder.defaultServiceConfig(Map.of("healthCheckConfig", Map.of("serviceName", "")));
        }
        if (settings.keepAliveTime().isPositive()) {
            builder.keepAliveTime(settings.keepAliveTime().toNanos(), TimeUnit.NANOSECONDS)
                    .keepAliveTimeout(settings.keepAliveTimeout().toNanos(), TimeUnit.NANOSECONDS)
                    .keepAliveWithoutCalls(settings.keepAliveWithoutCalls());
        }
    }

    /**
     * If a call ran out of time while a proxy or the TLS handshake fails, adds that reason to its
     * status. Returns any other status unchanged.
     */
    Status withConnectFailure(Status status) {
        List<String> reasons = channels.failures();
        if (reasons.isEmpty() || status.getCode() != Status.Code.DEADLINE_EXCEEDED) {
            return status;
        }
        String text = String.join("; ", reasons);
        return status.withDescription("context deadline exceeded: " + text)
                .withCause(
                        channels.hasProxyFailure()
                                ? new ConnectException(text)
                                : new SSLException(text));
    }

    EndpointList endpoints() {
        return channels.endpoints();
    }

    ManagedChannel channel() {
        return channel;
    }

    /** Fails all open calls. Running tasks are left to finish. */
    @Override
    public void close() {
        backoffResets.cancel(false);
        channel.shutdownNow();
        if (ownedLoops != null) {
            settings.blockingExecutor().execute(() -> closeLoopsAfterTermination(ownedLoops));
        }
    }

    /**
     * Stops the event loop after the channel has terminated, or after {@link #TERMINATION_SECONDS}.
     */
    private void closeLoopsAfterTermination(EventLoops loops) {
        try {
            boolean isDone = channel.awaitTermination(TERMINATION_SECONDS, TimeUnit.SECONDS);
            assert isDone || channel.isShutdown() : "the channel was not shut down";
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        loops.close();
    }
}
