package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.listener.Destination;
import dev.plinth.server.clients.listener.Router;
import dev.plinth.server.clients.serving.StoreServices;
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

/** Carries out the decisions of the {@link ConnectionRouter} on sockets. Any thread may use it. */
final class RoutedSockets {
    /** How long a connection waits for a keyspace before the router decides again. */
    private static final long WAIT_SECONDS = 2;

    /** How long a refused connection stays open, so that its client can learn the reason. */
    private static final long REFUSED_SECONDS = 10;

    private static final AttributeKey<Connection> CONNECTION =
            AttributeKey.valueOf(RoutedSockets.class, "connection");

    private final ConnectionRouter router;
    private final ClientPorts ports;
    private final UnaryOperator<String> mainMetrics;
    private final Consumer<Refusal> onRefusal;
    private final LogRateLimiter warnings;
    private final Log log;
    private final Map<Long, TenantServices> services = new ConcurrentHashMap<>();
    private final Set<Connection> awaitingMain = ConcurrentHashMap.newKeySet();
    private final ConnectionMemory memory;

    /**
     * @param heldBytesMax how much memory all connections except the main store's may hold
     *     together, besides the memory of their calls
     * @param mainMetrics filters the metrics for the main store's clients
     */
    RoutedSockets(
            ConnectionRouter router,
            ClientPorts ports,
            long heldBytesMax,
            UnaryOperator<String> mainMetrics,
            Consumer<Refusal> onRefusal,
            InstantSource clock,
            Log log) {
        this.router = router;
        this.ports = ports;
        this.mainMetrics = mainMetrics;
        this.onRefusal = onRefusal;
        this.warnings = new LogRateLimiter(clock);
        this.log = log;
        this.memory = new ConnectionMemory(heldBytesMax, this::warnOfCut);
        var _ = ports.mainServed().thenRun(this::serveAwaitingMain);
    }

    private void serveAwaitingMain() {
        for (Connection connection : List.copyOf(awaitingMain)) {
            if (awaitingMain.remove(connection)) {
                connection.serveMain();
            }
        }
    }

    /**
     * Reads the names with which a connection has come in.
     *
     * @param port a keyspace's own port; 0 for any client port of the member
     */
    static ClientInfo clientInfo(Channel channel, int port) {
        RemoteIdentity tls = RemoteIdentity.of(channel);
        if (tls != null) {
            return new ClientInfo(
                    port, tls.serverName(), tls.commonName(), /* isPlainSocket= */ false);
        }
        // A closed connection may have no address, so the listener's address must tell whether this
        // is a Unix socket.
        var address = channel.parent().localAddress();
        return new ClientInfo(
                port,
                /* serverName= */ "",
                /* clientName= */ "",
                /* isPlainSocket= */ address != null && !(address instanceof InetSocketAddress));
    }

    /**
     * Returns the router for the connections of one listener.
     *
     * @param port a keyspace's own port; 0 for any client port of the member
     */
    Router router(int port) {
        return new Router() {
            @Override
            public void accepted(Channel channel) {
                Connection connection = connection(channel);
                memory.addNew(channel, ConnectionQuotas.UNROUTED);
                router.accepted(connection);
                connection.leaveOnClose();
            }

            @Override
            public void route(Channel channel, Consumer<Destination> serve) {
                Connection connection = connection(channel);
                connection.serve = serve;
                router.arrived(connection, identifyAndCheckHosts(channel, port));
                connection.leaveOnClose();
            }
        };
    }

    /** Takes over a connection that the main store served before the routing began. */
    void adopt(Channel channel) {
        Connection connection = connection(channel);
        router.adopt(connection, identifyAndCheckHosts(channel, /* port= */ 0));
        connection.leaveOnClose();
        var _ = main(); // installs the filter for the metrics
    }

    /**
     * Reads a connection's names. On the member's own ports, it also adds the {@link HostCheck}.
     */
    private ClientInfo identifyAndCheckHosts(Channel channel, int port) {
        ClientInfo clientInfo = clientInfo(channel, port);
        if (port == 0) {
            HostCheck.add(channel, clientInfo, router::reviewedRules);
        }
        return clientInfo;
    }

    /**
     * Returns the main store's services, and installs the filter for their metrics. Returns null if
     * they have not started yet.
     */
    private @Nullable StoreServices main() {
        StoreServices main = ports.main();
        if (main != null) {
            main.endpoints().filterMetricsWith(mainMetrics);
        }
        return main;
    }

    private void warnOfCut(Channel channel) {
        if (warnings.take()) {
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
                        known != null && known.areOf(replica)
                                ? known
                                : new TenantServices(replica, ports));
    }

    void forgetClosedReplicas(LocalKeyspaces keyspaces) {
        services.entrySet()
                .removeIf(entry -> !entry.getValue().areOf(keyspaces.replica(entry.getKey())));
    }

    private final class Connection implements RoutedConnection {
        private final Channel channel;
        private volatile @Nullable Consumer<Destination> serve;

        Connection(Channel channel) {
            this.channel = channel;
        }

        /**
         * Makes the router forget this connection when it closes. Call this after each call that
         * adds it to the router, because it may have closed before that call.
         */
        void leaveOnClose() {
            var _ = channel.closeFuture().addListener(_ -> router.left(this));
        }

        private void leadTo(Destination destination) {
            Objects.requireNonNull(serve).accept(destination);
        }

        @Override
        public void serveMain() {
            StoreServices main = main();
            if (main == null) {
                // The port has opened early for the keyspaces, and the main store is not ready.
                // Without keyspaces, this client would have to wait too.
                awaitingMain.add(this);
                var _ = channel.closeFuture().addListener(_ -> awaitingMain.remove(this));
                // It may have become ready before this connection was added.
                if (ports.main() != null) {
                    serveAwaitingMain();
                }
            } else {
                memory.exempt(channel);
                leadTo(main.destination());
            }
        }

        @Override
        public void serve(Replica replica) {
            TenantServices tenant = servicesOf(replica);
            StoreServices built;
            try {
                built = tenant.connected();
            } catch (RejectedExecutionException _) {
                // The replica has closed since the decision.
                cut();
                return;
            } catch (StartException | RuntimeException e) {
                if (warnings.take()) {
                    log.error("cannot serve a client of a keyspace", e);
                }
                cut();
                return;
            }
            var _ = channel.closeFuture().addListener(_ -> tenant.disconnected());
            memory.add(channel, replica.clusterId(), /* areCallsCharged= */ true);
            leadTo(built.destination());
        }

        @Override
        public void refuse(ClientInfo clientInfo, Refusal why) {
            AtomicBoolean isReported = new AtomicBoolean();
            Runnable report =
                    () -> {
                        if (!isReported.getAndSet(true)) {
                            onRefusal.accept(why);
                            if (warnings.take()) {
                                warn(clientInfo, why);
                            }
                        }
                    };
            after(REFUSED_SECONDS, this::cut);
            memory.add(channel, ConnectionQuotas.UNROUTED, /* areCallsCharged= */ false);
            leadTo(RefusingServices.of(clientInfo, why, ports.main(), report));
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
        public void await() {
            after(WAIT_SECONDS, () -> router.giveUp(this));
        }

        private void after(long seconds, Runnable task) {
            var pending = channel.eventLoop().schedule(task, seconds, TimeUnit.SECONDS);
            ChannelFutureListener cancel = _ -> pending.cancel(false);
            var _ = channel.closeFuture().addListener(cancel);
            // Remove the listener afterwards, because a connection may wait many times, and then
            // stay open for days.
            var _ = pending.addListener(_ -> channel.closeFuture().removeListener(cancel));
        }

        @Override
        public void cut() {
            var _ = ConnectionHandler.cut(channel);
        }
    }
}
