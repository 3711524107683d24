package dev.plinth.keyspaces.entrance;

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

/** Carries out the decisions of the {@link Reception} on sockets. Any thread. */
final class Doorway {
    /** How long a connection waits for a keyspace before the reception decides again. */
    private static final long WAIT_SECONDS = 2;

    /** How long a refused connection stays open, so that its client can learn the reason. */
    private static final long REFUSED_SECONDS = 10;

    private static final AttributeKey<Connection> CONNECTION =
            AttributeKey.valueOf(Doorway.class, "connection");

    private final Reception reception;
    private final ClientPorts ports;
    private final UnaryOperator<String> mainMetrics;
    private final Consumer<Refusal> onRefusal;
    private final LogRateLimiter warnings;
    private final Log log;
    private final Map<Long, TenantServices> services = new ConcurrentHashMap<>();
    private final Set<Connection> awaitingMain = ConcurrentHashMap.newKeySet();
    private final ConnectionMemory memory;

    /**
     * @param heldBytesMax what all connections but the main store's may hold besides their calls
     * @param mainMetrics filters the metrics for the main store's clients
     */
    Doorway(
            Reception reception,
            ClientPorts ports,
            long heldBytesMax,
            UnaryOperator<String> mainMetrics,
            Consumer<Refusal> onRefusal,
            InstantSource clock,
            Log log) {
        this.reception = reception;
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
     * @param port as in {@link Visitor}
     */
    static Visitor visitor(Channel channel, int port) {
        RemoteIdentity tls = RemoteIdentity.of(channel);
        if (tls != null) {
            return new Visitor(port, tls.serverName(), tls.commonName(), false);
        }
        // A closed connection may have no address, so the listener tells its kind.
        var address = channel.parent().localAddress();
        return new Visitor(
                port, "", "", address != null && !(address instanceof InetSocketAddress));
    }

    /**
     * @param port as in {@link Visitor}
     */
    Router router(int port) {
        return new Router() {
            @Override
            public void accepted(Channel channel) {
                Connection connection = connection(channel);
                memory.addNew(channel, Shares.STRANGERS);
                reception.accepted(connection);
                connection.leaveOnClose();
            }

            @Override
            public void route(Channel channel, Consumer<Destination> serve) {
                Connection connection = connection(channel);
                connection.serve = serve;
                reception.arrived(connection, watched(channel, port));
                connection.leaveOnClose();
            }
        };
    }

    void adopt(Channel channel) {
        Connection connection = connection(channel);
        reception.adopt(connection, watched(channel, 0));
        connection.leaveOnClose();
        var _ = main();
    }

    private Visitor watched(Channel channel, int port) {
        Visitor visitor = visitor(channel, port);
        if (port == 0) {
            HostCheck.add(channel, visitor, reception::reviewedRules);
        }
        return visitor;
    }

    /** The main store's services may come into being after the entrance. */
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

    private final class Connection implements Guest {
        private final Channel channel;
        private volatile @Nullable Consumer<Destination> serve;

        Connection(Channel channel) {
            this.channel = channel;
        }

        /** Follows each entry into the reception, which may come after the connection's end. */
        void leaveOnClose() {
            var _ = channel.closeFuture().addListener(_ -> reception.left(this));
        }

        private void leadTo(Destination destination) {
            Objects.requireNonNull(serve).accept(destination);
        }

        @Override
        public void serveMain() {
            StoreServices main = main();
            if (main == null) {
                // The port accepts for the keyspaces. Without them, this client would wait, too.
                awaitingMain.add(this);
                var _ = channel.closeFuture().addListener(_ -> awaitingMain.remove(this));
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
        public void refuse(Visitor visitor, Refusal why) {
            AtomicBoolean isReported = new AtomicBoolean();
            Runnable report =
                    () -> {
                        if (!isReported.getAndSet(true)) {
                            onRefusal.accept(why);
                            if (warnings.take()) {
                                warn(visitor, why);
                            }
                        }
                    };
            after(REFUSED_SECONDS, this::cut);
            memory.add(channel, Shares.STRANGERS, /* areCallsCharged= */ false);
            leadTo(RefusingServices.of(visitor, why, ports.main(), report));
        }

        private void warn(Visitor visitor, Refusal why) {
            log.warn(
                    "refused a client connection",
                    "reason",
                    why.label(),
                    "remote-addr",
                    Origin.of(channel.remoteAddress(), "").address(),
                    "local-addr",
                    Origin.of(channel.localAddress(), "").address(),
                    "server-name",
                    Refusal.shortened(visitor.serverName()),
                    "client-name",
                    Refusal.shortened(visitor.clientName()));
        }

        @Override
        public void await() {
            after(WAIT_SECONDS, () -> reception.giveUp(this));
        }

        private void after(long seconds, Runnable task) {
            var pending = channel.eventLoop().schedule(task, seconds, TimeUnit.SECONDS);
            ChannelFutureListener cancel = _ -> pending.cancel(false);
            var _ = channel.closeFuture().addListener(cancel);
            // A connection may wait many times, and then stay open for days.
            var _ = pending.addListener(_ -> channel.closeFuture().removeListener(cancel));
        }

        @Override
        public void cut() {
            var _ = ConnectionHandler.cut(channel);
        }
    }
}
