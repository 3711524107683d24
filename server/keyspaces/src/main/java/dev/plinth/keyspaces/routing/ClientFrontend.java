package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.KeyspaceObstacles;
import dev.plinth.keyspaces.local.LocalKeyspaces;
import dev.plinth.keyspaces.metrics.KeyspaceMetrics;
import dev.plinth.keyspaces.metrics.KeyspacePages;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.observability.Log;
import dev.plinth.server.threads.CallThreads;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Routes a member's client connections to the main store or a keyspace, opens the keyspaces' own
 * ports, and registers their metrics. After each change of the catalog or of a replica, a
 * <em>review</em> brings the ports and the open connections up to date. This class has no thread of
 * its own. It uses a timer only to repeat a review, for example while a port cannot be opened. Any
 * thread may use it.
 */
public final class ClientFrontend implements AutoCloseable {
    private static final long RETRY_SECONDS = 1;

    private final LocalKeyspaces keyspaces;
    private final CallThreads threads;
    private final Log log;
    private final ClientPorts clients;
    private final MemoryBudget memory;
    private final ConnectionRouter router;
    private final RoutedSockets routedSockets;
    private final OwnPorts ports;
    private final KeyspaceMetrics metrics;

    /**
     * Completes after the review that is queued but has not begun; null if there is none. All
     * changes until it begins share that review.
     */
    private final AtomicReference<@Nullable CompletableFuture<Void>> nextReview =
            new AtomicReference<>();

    private final Set<Long> changedReplicas = ConcurrentHashMap.newKeySet();
    private final AtomicBoolean isRetrying = new AtomicBoolean();
    private volatile boolean isClosed;

    private ClientFrontend(RunningMember member, ClientPorts clients, LocalKeyspaces keyspaces) {
        MemberContext context = member.opened().around();
        this.clients = clients;
        memory = member.services().memory();
        this.keyspaces = keyspaces;
        this.threads = member.services().threads();
        this.log = context.log();
        MemoryPlan plan = MemoryPlan.ofProcess();
        router =
                new ConnectionRouter(
                        keyspaces,
                        ownUrls(context.config()),
                        clients.connectionsMax(),
                        plan.tenantConnectionsMax());
        metrics = new KeyspaceMetrics(keyspaces, router::connections, obstacles(), context.clock());
        routedSockets =
                new RoutedSockets(
                        router,
                        clients,
                        plan.tenantConnectionBytes(),
                        page -> isOpenToTenants(member) ? KeyspaceMetrics.withoutNames(page) : page,
                        why -> metrics.refused(why.label()),
                        () -> Instant.ofEpochMilli(context.clock().wallMillis()),
                        log);
        ports =
                new OwnPorts(
                        context.config().listeners().client(),
                        url -> clients.listen(url, routedSockets.router(url.port()), memory),
                        log);
    }

    /**
     * Takes over the member's client ports, and registers the metrics of keyspaces. This does not
     * block. If the catalog is not empty at the member's start, call it before clients are served.
     */
    public static ClientFrontend open(
            RunningMember member, ClientPorts clients, LocalKeyspaces keyspaces) {
        ClientFrontend frontend = new ClientFrontend(member, clients, keyspaces);
        frontend.takeOver(member);
        return frontend;
    }

    private void takeOver(RunningMember member) {
        metrics.register(
                member.opened().around().metrics(),
                Stream.of(Refusal.values()).map(Refusal::label).toList());
        metrics.countFor(member.services().state().others());
        clients.screenMetricsWith(
                new KeyspacePages(
                        keyspaces,
                        obstacles(),
                        name -> router.rules().isTenant(name),
                        replica -> routedSockets.servicesOf(replica).get().endpoints()));
        // Route all further connections of the member's own ports, and adopt those that are open.
        clients.routeWith(routedSockets.router(/* port= */ 0)).forEach(routedSockets::adopt);
        keyspaces.onReplicaChange(changedReplicas::add);
        keyspaces.onChange(this::changed);
        changed();
    }

    /**
     * Whether only a password keeps tenants out of the main store. They can then read its {@code
     * /metrics}, which need no password, so that page must not name keyspaces.
     */
    private boolean isOpenToTenants(RunningMember main) {
        return main.services().state().auth().isEnabled()
                && !keyspaces.catalog().keyspaces().isEmpty()
                && !router.rules().guardsMain();
    }

    private static List<String> ownUrls(ServerConfig config) {
        ServerConfig.Listeners listeners = config.listeners();
        return Stream.of(
                        config.cluster().advertiseClient(),
                        listeners.client(),
                        listeners.clientHttp())
                .flatMap(urls -> ListenUrl.texts(urls).stream())
                .toList();
    }

    /**
     * Returns the names with which the main store's open connections have connected. This also
     * works before there are keyspaces.
     */
    public static Set<ClientInfo> mainClients(ClientPorts clients) {
        return clients.mainConnections().stream()
                .map(channel -> RoutedSockets.clientInfo(channel, /* port= */ 0))
                .collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Returns the {@link #mainClients} that the catalog {@code next} would refuse, or would lead to
     * a keyspace.
     */
    public static Set<ClientInfo> lockedOut(
            RunningMember member, ClientPorts clients, LocalKeyspaces keyspaces, Catalog next) {
        RoutingRules rules =
                ConnectionRouter.rules(
                        next, keyspaces.members(), ownUrls(member.opened().around().config()));
        return mainClients(clients).stream()
                .filter(clientInfo -> !rules.choose(clientInfo).equals(RoutingDecision.MAIN))
                .collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Returns why a keyspace's port could not be opened, or null if there is no such failure.
     * Opening it is tried again each second.
     */
    public @Nullable String portTrouble(int port) {
        return ports.trouble(port);
    }

    /** Whether a keyspace has reached its limit of connections on this member. */
    public boolean isFull(long clusterId) {
        return router.isFull(clusterId);
    }

    private KeyspaceObstacles obstacles() {
        return new KeyspaceObstacles(keyspaces, this::portTrouble, this::isFull);
    }

    /** Returns the ports and names with which the keyspaces' open connections have connected. */
    public List<ClientInfo> tenants() {
        return router.tenants();
    }

    /** The number of a keyspace's connections on this member. */
    public int connections(long clusterId) {
        return router.connections(clusterId);
    }

    /** Closes the connections of a keyspace on this member. Its clients may connect again. */
    public void disconnect(long clusterId) {
        router.disconnect(clusterId);
    }

    /**
     * Queues a review, unless one is queued. Completes after it, when the ports and the open
     * connections follow the catalog as it is now.
     */
    public CompletionStage<Void> settled() {
        CompletableFuture<Void> done = new CompletableFuture<>();
        CompletableFuture<Void> pending = nextReview.compareAndExchange(null, done);
        if (pending != null) {
            return pending;
        }
        try {
            threads.background().execute(() -> review(done));
        } catch (RejectedExecutionException _) {
            // The member is stopping, and closes the ports itself.
            done.complete(null);
        }
        return done;
    }

    private void changed() {
        metrics.changed();
        var _ = settled();
    }

    private void review(CompletableFuture<Void> done) {
        synchronized (ports) {
            nextReview.set(null);
            Set<Long> changed = Set.copyOf(changedReplicas);
            changed.forEach(changedReplicas::remove);
            try {
                router.review(changed::contains);
                routedSockets.forgetClosedReplicas(keyspaces);
                if (!keyspaces.catalog().keyspaces().isEmpty()) {
                    // Limit the clients on the event loop of the peers. This must come before the
                    // keyspaces' ports open, because those get a lower limit on that loop.
                    clients.sparePeerLoop();
                }
                // The main store does not serve yet. Open the member's ports early if a keyspace
                // could serve clients there.
                if (!isClosed && clients.main() == null && servesByName()) {
                    clients.listenEarly(memory);
                }
                if (!isClosed && !ports.follow(router.rules().ports())) {
                    retryLater();
                }
            } catch (RuntimeException e) {
                changedReplicas.addAll(changed);
                if (!isClosed) {
                    log.error("cannot follow a change of the keyspaces; will try again", e);
                    retryLater();
                }
            }
        }
        metrics.changed();
        done.complete(null);
    }

    /**
     * Whether any keyspace with a server name or a client name is ready. Its clients use the
     * member's own ports.
     */
    private boolean servesByName() {
        for (Keyspace keyspace : keyspaces.catalog().keyspaces()) {
            Address address = keyspace.address();
            Replica replica = keyspaces.replica(keyspace.clusterId());
            boolean hasName = !address.serverNames().isEmpty() || !address.clientNames().isEmpty();
            if (hasName && replica != null && replica.isAnnounced()) {
                return true;
            }
        }
        return false;
    }

    private void retryLater() {
        if (isRetrying.getAndSet(true)) {
            return;
        }
        Runnable retry =
                () -> {
                    isRetrying.set(false);
                    changed();
                };
        try {
            var _ = threads.timer().schedule(retry, RETRY_SECONDS, TimeUnit.SECONDS);
        } catch (RejectedExecutionException _) {
            // The member is stopping.
        }
    }

    /**
     * Closes the keyspaces' own ports. The rules stay, so that no client of a keyspace reaches the
     * main store while the member stops.
     */
    @Override
    public void close() {
        synchronized (ports) {
            isClosed = true;
            var _ = ports.follow(Set.of());
        }
    }
}
