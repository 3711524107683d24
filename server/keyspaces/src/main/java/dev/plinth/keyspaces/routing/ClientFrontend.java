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
    private final ClientPorts memberPorts;
    private final MemoryBudget memory;
    private final ConnectionRouter router;
    private final RoutedSockets routedSockets;
    private final OwnPorts keyspacePorts;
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

    private ClientFrontend(
            RunningMember member, ClientPorts memberPorts, LocalKeyspaces keyspaces) {
        MemberContext context = member.opened().context();
        this.memberPorts = memberPorts;
        memory = member.services().memory();
        this.keyspaces = keyspaces;
        this.threads = member.services().threads();
        this.log = context.log();
        MemoryPlan plan = MemoryPlan.ofProcess();
        router =
                new ConnectionRouter(
                        keyspaces,
                        ownUrls(context.config()),
                        memberPorts.connectionsMax(),
                        plan.tenantConnectionsMax());
        metrics =
                new KeyspaceMetrics(
                        keyspaces, router::connectionCount, obstacles(), context.clock());
        routedSockets =
                new RoutedSockets(
                        router,
                        memberPorts,
                        plan.tenantConnectionBytes(),
                        page ->
                                canTenantsReadMainMetrics(member)
                                        ? KeyspaceMetrics.withoutPerKeyspaceSeries(page)
                                        : page,
                        why -> metrics.countRefusedConnection(why.label()),
                        () -> Instant.ofEpochMilli(context.clock().wallMillis()),
                        log);
        keyspacePorts =
                new OwnPorts(
                        context.config().listeners().client(),
                        url ->
                                memberPorts.listen(
                                        url, routedSockets.listenerRouter(url.port()), memory),
                        log);
    }

    /**
     * Takes over the member's client ports, and registers the metrics of keyspaces. This does not
     * block. If the catalog is not empty at the member's start, call it before clients are served.
     */
    public static ClientFrontend open(
            RunningMember member, ClientPorts clients, LocalKeyspaces keyspaces) {
        ClientFrontend frontend = new ClientFrontend(member, clients, keyspaces);
        frontend.installRoutingAndMetrics(member);
        return frontend;
    }

    private void installRoutingAndMetrics(RunningMember member) {
        metrics.register(
                member.opened().context().metrics(),
                Stream.of(Refusal.values()).map(Refusal::label).toList());
        metrics.provideCountsTo(member.services().state().otherStores());
        memberPorts.setMetricsFilter(
                new KeyspacePages(
                        keyspaces,
                        obstacles(),
                        name -> router.rules().isTenant(name),
                        replica -> routedSockets.servicesOf(replica).get().endpoints()));
        // Route all further connections of the member's own ports, and adopt those that are open.
        memberPorts
                .routeWith(routedSockets.listenerRouter(/* port= */ 0))
                .forEach(routedSockets::adopt);
        keyspaces.onReplicaChange(changedReplicas::add);
        keyspaces.onChange(this::onKeyspacesChanged);
        onKeyspacesChanged();
    }

    /**
     * Whether only a password keeps tenants out of the main store. They can then read its {@code
     * /metrics}, which need no password, so that page must not name keyspaces.
     */
    private boolean canTenantsReadMainMetrics(RunningMember main) {
        return main.services().state().auth().isEnabled()
                && !keyspaces.catalog().keyspaces().isEmpty()
                && !router.rules().mainAdmitsOnlyListed();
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
    public static Set<ClientInfo> clientsLockedOutBy(
            RunningMember member, ClientPorts clients, LocalKeyspaces keyspaces, Catalog next) {
        RoutingRules rules =
                ConnectionRouter.buildRules(
                        next, keyspaces.members(), ownUrls(member.opened().context().config()));
        return mainClients(clients).stream()
                .filter(clientInfo -> !rules.choose(clientInfo).equals(RoutingDecision.MAIN))
                .collect(Collectors.toUnmodifiableSet());
    }

    /**
     * Returns why a keyspace's port could not be opened, or null if there is no such failure.
     * Opening it is tried again each second.
     */
    public @Nullable String whyPortIsNotOpen(int port) {
        return keyspacePorts.whyNotOpen(port);
    }

    /** Whether a keyspace has reached its limit of connections on this member. */
    public boolean isAtConnectionLimit(long clusterId) {
        return router.isAtConnectionLimit(clusterId);
    }

    private KeyspaceObstacles obstacles() {
        return new KeyspaceObstacles(keyspaces, this::whyPortIsNotOpen, this::isAtConnectionLimit);
    }

    /** Returns the ports and names with which the keyspaces' open connections have connected. */
    public List<ClientInfo> tenantConnections() {
        return router.tenantConnections();
    }

    /** The number of a keyspace's connections on this member. */
    public int connectionCount(long clusterId) {
        return router.connectionCount(clusterId);
    }

    /** Closes the connections of a keyspace on this member. Its clients may connect again. */
    public void disconnect(long clusterId) {
        router.disconnect(clusterId);
    }

    /**
     * Queues a review, unless one is queued. Completes after it, when the ports and the open
     * connections follow the catalog as it is now.
     */
    public CompletionStage<Void> requestReview() {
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

    private void onKeyspacesChanged() {
        metrics.invalidateReadings();
        var _ = requestReview();
    }

    private void review(CompletableFuture<Void> done) {
        synchronized (keyspacePorts) {
            nextReview.set(null);
            Set<Long> changed = Set.copyOf(changedReplicas);
            changed.forEach(changedReplicas::remove);
            try {
                router.review(changed::contains);
                routedSockets.forgetClosedReplicas(keyspaces);
                if (!keyspaces.catalog().keyspaces().isEmpty()) {
                    // Limit the clients on the event loop of the peers. This must come before the
                    // keyspaces' ports open, because those get a lower limit on that loop.
                    memberPorts.limitClientsOnPeerLoop();
                }
                // If the main store does not serve yet, but a keyspace could serve clients on the
                // member's ports, open those ports early.
                if (!isClosed
                        && memberPorts.mainServices() == null
                        && hasReadyKeyspaceWithNames()) {
                    memberPorts.listenEarly(memory);
                }
                if (!isClosed && !keyspacePorts.openExactly(router.rules().ports())) {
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
        metrics.invalidateReadings();
        done.complete(null);
    }

    /**
     * Whether any keyspace with a server name or a client name is ready. Its clients use the
     * member's own ports.
     */
    private boolean hasReadyKeyspaceWithNames() {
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
                    onKeyspacesChanged();
                };
        try {
            var _ = threads.timer().schedule(retry, RETRY_SECONDS, TimeUnit.SECONDS);
        } catch (RejectedExecutionException _) {
            // The member is stopping.
        }
    }

    /**
     * Closes the keyspaces' own ports. The routing rules stay, so that no client of a keyspace
     * reaches the main store while the member stops.
     */
    @Override
    public void close() {
        synchronized (keyspacePorts) {
            isClosed = true;
            var _ = keyspacePorts.openExactly(Set.of());
        }
    }
}
