package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.listener.Destination;
import dev.plinth.server.clients.listener.Router;
import dev.plinth.server.clients.serving.StoreServices;
import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.http2.ConnectionHandler;
import dev.plinth.server.http2.ConnectionMemory;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogRateLimiter;
import dev.plinth.server.tls.RemoteIdentity;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.util.AttributeKey;
import java.net.InetSocketAddress;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Applies the decisions of the {@link ConnectionRouter} to clients' Netty channels. Each channel is
 * served by the main store or a keyspace, made to wait, or refused. Any thread may use it.
 */
final class RoutedSockets {
    /** How long a connection waits for a keyspace before the router decides again. */
    private static final long WAIT_SECONDS = 2;

    /** How long a refused connection stays open, so that its client can learn the reason. */
    private static final long REFUSED_SECONDS = 10;

    private static final AttributeKey<Connection> CONNECTION =
            AttributeKey.valueOf(RoutedSockets.class, "connection");

    private final ConnectionRouter router;
    private final ClientPorts ports;
    private final UnaryOperator<String> mainMetricsFilter;
    private final Consumer<Refusal> onRefusal;
    private final LogRateLimiter warningLimiter;
    private final Log log;
    private final Map<Long, TenantServices> services = new ConcurrentHashMap<>();
    private final Set<Connection> awaitingMain = ConcurrentHashMap.newKeySet();
    private final ConnectionMemory memory;

    /**
     * @param heldBytesMax how much memory all connections except the main store's may hold
     *     together, besides the memory of their calls
     * @param mainMetricsFilter filters the metrics for the main store's clients
     */
    RoutedSockets(
            ConnectionRouter router,
            ClientPorts ports,
            long heldBytesMax,
            UnaryOperator<String> mainMetricsFilter,
            Consumer<Refusal> onRefusal,
            InstantSource clock,
            Log log) {
        this.router = router;
        this.ports = ports;
        this.mainMetricsFilter = mainMetricsFilter;
        this.onRefusal = onRefusal;
        this.warningLimiter = new LogRateLimiter(clock);
        this.log = log;
        this.memory = new ConnectionMemory(heldBytesMax, this::warnOfClosedConnection);
        var _ = ports.mainServicesReady().thenRun(this::serveAwaitingMain);
    }

    private void serveAwaitingMain() {
        for (Connection connection : List.copyOf(awaitingMain)) {
            if (awaitingMain.remove(connection)) {
                connection.serveMain();
            }
        }
    }

    /**
     * Reads a connection's TLS server name, and the name in its client certificate.
     *
     * @param port a keyspace's own port; 0 for any client port of the member
     */
    static ClientInfo clientInfo(Channel channel, int port) {
        RemoteIdentity tls = RemoteIdentity.of(channel);
        if (tls != null) {
            return new ClientInfo(
                    port, tls.serverName(), tls.commonName(), /* isPlainUnixSocket= */ false);
        }
        // A closed connection may have no address, so the listener's address must tell whether this
        // is a Unix socket.
        var address = channel.parent().localAddress();
        return new ClientInfo(
                port,
                /* serverName= */ "",
                /* clientName= */ "",
                /* isPlainUnixSocket= */ address != null
                        && !(address instanceof InetSocketAddress));
    }

    /**
     * Returns the router for the connections of one listener.
     *
     * @param port a keyspace's own port; 0 for any client port of the member
     */
    Router listenerRouter(int port) {
        return new Router() {
            @Override
            public void accepted(Channel channel, boolean hasTls) {
                Connection connection = connection(channel);
                memory.addAccepted(channel, ConnectionQuotas.UNROUTED);
                router.addHandshaking(connection);
                connection.removeFromRouterOnClose();
            }

            @Override
            public void route(Channel channel, Consumer<Destination> serve) {
                Connection connection = connection(channel);
                connection.onDestination = serve;
                router.route(connection, identifyAndCheckHosts(channel, port));
                connection.removeFromRouterOnClose();
            }
        };
    }

    /** Takes over a connection that the main store served before the routing began. */
    void adopt(Channel channel) {
        Connection connection = connection(channel);
        router.adopt(connection, identifyAndCheckHosts(channel, /* port= */ 0));
        connection.removeFromRouterOnClose();
        var _ = installFilterAndGetMainServices(); // installs the filter for the metrics
    }

    /**
     * Reads a connection's names. On the member's own ports, it also adds the {@link HostCheck}.
     */
    private ClientInfo identifyAndCheckHosts(Channel channel, int port) {
        ClientInfo clientInfo = clientInfo(channel, port);
        if (port == 0) {
            HostCheck.install(channel, clientInfo, router::reviewedRules);
        }
        return clientInfo;
    }

    /**
     * Returns the main store's services, and installs the filter for their metrics. Returns null if
     * they have not started yet.
     */
    private @Nullable StoreServices installFilterAndGetMainServices() {
        StoreServices main = ports.mainServices();
        if (main != null) {
            main.endpoints().filterMetricsWith(mainMetricsFilter);
        }
        return main;
    }

    private void warnOfClosedConnection(Channel channel) {
        if (warningLimiter.tryAcquire()) {
            log.warn(
                    "closed a client connection, because those of keyspaces hold too much data"
                            + " that is not read",
                    "remote-addr",
                    Origin.of(channel.remoteAddress(), "").address(),
                    "local-addr",
                    Origin.of(channel.localAddress(), "").address());
        }
    }

    private Connection connection(Channel channel) {
        Connection fresh = new Connection(channel);
        return Objects.requireNonNullElse(channel.attr(CONNECTION).setIfAbsent(fresh), fresh);
    }

    TenantServices servicesOf(Replica replica) {
        return services.compute(
                replica.clusterId(),
                (_, known) ->
                        known != null && known.belongTo(replica)
                                ? known
                                : new TenantServices(replica, ports));
    }

    void forgetClosedReplicas(LocalKeyspaces keyspaces) {
        services.entrySet()
                .removeIf(entry -> !entry.getValue().belongTo(keyspaces.replica(entry.getKey())));
    }

    private final class Connection implements RoutedConnection {
        private final Channel channel;
        private final ConnectionActivity activity;
        private volatile @Nullable Consumer<Destination> onDestination;

        Connection(Channel channel) {
            this.channel = channel;
            this.activity = ConnectionActivity.of(channel);
        }

        /**
         * Makes the router forget this connection when it closes. Call this after each call that
         * adds it to the router, because it may have closed before that call.
         */
        void removeFromRouterOnClose() {
            var _ = channel.closeFuture().addListener(_ -> router.remove(this));
        }

        private void routeTo(Destination destination) {
            Objects.requireNonNull(onDestination).accept(destination);
        }

        @Override
        public void serveMain() {
            StoreServices main = installFilterAndGetMainServices();
            if (main == null) {
                // The port has opened early for the keyspaces, and the main store is not ready.
                // Without keyspaces, this client would have to wait too.
                awaitingMain.add(this);
                var _ = channel.closeFuture().addListener(_ -> awaitingMain.remove(this));
                // It may have become ready before this connection was added.
                if (ports.mainServices() != null) {
                    serveAwaitingMain();
                }
            } else {
                memory.exempt(channel);
                routeTo(main.destination());
            }
        }

        @Override
        public void serve(Replica replica) {
            TenantServices tenant = servicesOf(replica);
            StoreServices built;
            try {
                built = tenant.addConnection();
            } catch (RejectedExecutionException _) {
                // The replica has closed since the decision.
                abort();
                return;
            } catch (StartException | RuntimeException e) {
                if (warningLimiter.tryAcquire()) {
                    log.error("cannot serve a client of a keyspace", e);
                }
                abort();
                return;
            }
            var _ = channel.closeFuture().addListener(_ -> tenant.removeConnection());
            memory.add(channel, replica.clusterId(), /* areCallsCharged= */ true);
            routeTo(built.destination());
        }

        @Override
        public void refuse(ClientInfo clientInfo, Refusal why) {
            AtomicBoolean isReported = new AtomicBoolean();
            Runnable report =
                    () -> {
                        if (!isReported.getAndSet(true)) {
                            onRefusal.accept(why);
                            if (warningLimiter.tryAcquire()) {
                                warn(clientInfo, why);
                            }
                        }
                    };
            scheduleUnlessClosed(REFUSED_SECONDS, this::abort);
            memory.add(channel, ConnectionQuotas.UNROUTED, /* areCallsCharged= */ false);
            routeTo(RefusingServices.of(clientInfo, why, ports.mainServices(), report));
        }

        private void warn(ClientInfo clientInfo, Refusal why) {
            log.warn(
                    "refused a client connection",
                    "reason",
                    why.label(),
                    "remote-addr",
                    Origin.of(channel.remoteAddress(), "").address(),
                    "local-addr",
                    Origin.of(channel.localAddress(), "").address(),
                    "server-name",
                    Refusal.shortened(clientInfo.serverName()),
                    "client-name",
                    Refusal.shortened(clientInfo.clientName()));
        }

        @Override
        public void waitForKeyspace() {
            scheduleUnlessClosed(WAIT_SECONDS, () -> router.waitTimedOut(this));
        }

        private void scheduleUnlessClosed(long seconds, Runnable task) {
            var pending = channel.eventLoop().schedule(task, seconds, TimeUnit.SECONDS);
            ChannelFutureListener cancel = _ -> pending.cancel(false);
            var _ = channel.closeFuture().addListener(cancel);
            // Remove the listener afterwards, because a connection may wait many times, and then
            // stay open for days.
            var _ = pending.addListener(_ -> channel.closeFuture().removeListener(cancel));
        }

        @Override
        public boolean isAdmitted() {
            return activity.isAdmitted();
        }

        @Override
        public void abort() {
            var _ = ConnectionHandler.closeAbruptly(channel);
        }
    }
}
