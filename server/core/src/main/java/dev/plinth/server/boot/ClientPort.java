package dev.plinth.server.boot;

import com.google.protobuf.StringValue;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.boot.process.ListenAddresses;
import dev.plinth.server.boot.takeover.SocketTable;
import dev.plinth.server.clients.budget.ConnectionPool;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.http.HttpListener;
import dev.plinth.server.clients.listener.ClientListener;
import dev.plinth.server.clients.listener.ConnectionCharges;
import dev.plinth.server.clients.listener.ConnectionDrain;
import dev.plinth.server.clients.listener.ConnectionLimit;
import dev.plinth.server.clients.listener.Destination;
import dev.plinth.server.clients.listener.ListenerOptions;
import dev.plinth.server.clients.listener.MemberRouter;
import dev.plinth.server.clients.listener.Router;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.clients.serving.SharedServices;
import dev.plinth.server.clients.serving.StoreServices;
import dev.plinth.server.clients.status.DiskWatchdog;
import dev.plinth.server.clients.status.MetricsHttp;
import dev.plinth.server.clients.status.StatusEndpoints;
import dev.plinth.server.config.ClientPortConfig;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.ProcessMetrics;
import dev.plinth.server.sockets.ListeningSocket;
import dev.plinth.server.tls.ListenerSecurity;
import dev.plinth.walio.io.SystemClock;
import io.grpc.MethodDescriptor;
import io.netty.channel.Channel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Manages all of a member's listeners for clients. Those for metrics and health start immediately.
 * The others are bound already, and accept connections once the member is ready. With {@code
 * --listen-client-http-urls}, gRPC and HTTP have separate ports.
 */
final class ClientPort implements ClientPorts, AutoCloseable {

    /**
     * When the member stops, it first waits for the running calls. Watches, and responses that are
     * still being sent, then get this much more time.
     */
    private static final long GRACE_NANOS = 500_000_000L;

    private static final String STOPPING = "the member is stopping";

    private final ServerConfig config;
    private final Log log;
    private final SocketLoops eventLoops;
    private final BoundPorts ports;
    private final ListenerSecurity security;

    /** The limit for all client ports together; null if there is none. */
    private final @Nullable ConnectionLimit connectionLimit;

    private final List<ClientListener> listeners = new ArrayList<>();
    private final List<HttpListener> httpListeners = new ArrayList<>();

    private final MemberRouter router;
    private final ConnectionCharges metricsCharges;
    private final SharedServices sharedServices;

    /** The services of the main store, as opposed to a keyspace's. {@link #serve} creates them. */
    private final CompletableFuture<StoreServices> mainServices = new CompletableFuture<>();

    /** Any listener of {@code --listen-client-urls}; null until one has started. */
    private volatile @Nullable ClientListener anyClientListener;

    private final AtomicBoolean hasWarnedOfPeerPort = new AtomicBoolean();

    /** Sees each request to a metrics port before the usual handler does. */
    private volatile MetricsHttp.Interceptor metricsFilter = MetricsHttp.Interceptor.NONE;

    /** The unary gRPC methods that extensions have added. */
    private final Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
            addedCalls = new LinkedHashMap<>();

    /** The server-streaming gRPC methods that extensions have added. */
    private final Map<MethodDescriptor<StringValue, ?>, ServerStreamHandler.Method<StringValue>>
            addedStreams = new LinkedHashMap<>();

    // How many of the configured client URLs and HTTP URLs have a listener so far.
    private int startedListeners;
    private int startedHttpListeners;

    private volatile boolean isClosed;

    private ClientPort(
            ServerConfig config,
            SocketLoops eventLoops,
            BoundPorts ports,
            ListenerSecurity security,
            @Nullable ConnectionLimit connectionLimit,
            MemoryBudget memory,
            Log log) {
        this.router = new MemberRouter(new ConnectionCharges(memory, ConnectionPool.Port.CLIENTS));
        this.metricsCharges = new ConnectionCharges(memory, ConnectionPool.Port.METRICS);
        this.config = config;
        this.eventLoops = eventLoops;
        this.ports = ports;
        this.security = security;
        this.connectionLimit = connectionLimit;
        this.log = log;
        this.sharedServices = new SharedServices(config, log);
    }

    ListenerSecurity security() {
        return security;
    }

    /** Creates the port. It accepts no connections yet. */
    static ClientPort open(
            ServerConfig config,
            SocketLoops eventLoops,
            BoundPorts ports,
            ListenerSecurity security,
            MemoryBudget memory,
            Log log) {
        ConnectionLimit connections = connectionLimit(ProcessMetrics.filesMax(), log);
        if (connections != null) {
            memory.connections().limitCount(connections.connectionsMax());
        }
        return new ClientPort(config, eventLoops, ports, security, connections, memory, log);
    }

    /** Throws if the process may not open enough files to have any clients. */
    static void requireEnoughFiles() throws StartException {
        long filesMax = ProcessMetrics.filesMax();
        if (filesMax != 0 && filesMax <= ConnectionLimit.RESERVED_FILES) {
            throw new StartException(
                    String.format(
                            Locale.ROOT,
                            "file descriptor limit is too low: needs more than %d, found %d",
                            ConnectionLimit.RESERVED_FILES,
                            filesMax));
        }
    }

    /**
     * Creates the limit for all client ports together; null if {@code filesMax} is unknown.
     *
     * @param filesMax how many files the process may open; 0 if unknown
     */
    private static @Nullable ConnectionLimit connectionLimit(long filesMax, Log log) {
        if (filesMax == 0) {
            return null;
        }
        int connectionsMax = ConnectionLimit.filesForConnections();
        return new ConnectionLimit(
                connectionsMax,
                () ->
                        log.warn(
                                "too many client connections; new ones wait until others close",
                                "limit",
                                connectionsMax));
    }

    /** Adds an extension's unary gRPC method. Call this before {@link #serve}. */
    synchronized void add(
            MethodDescriptor<StringValue, StringValue> method,
            UnaryHandler.Method<StringValue> handler) {
        addedCalls.put(method, handler);
    }

    /** Adds an extension's server-streaming gRPC method. Call this before {@link #serve}. */
    synchronized void addStream(
            MethodDescriptor<StringValue, ?> method,
            ServerStreamHandler.Method<StringValue> handler) {
        addedStreams.put(method, handler);
    }

    /** Starts the listeners for metrics and health. */
    synchronized void serveMetrics(StatusEndpoints endpoints) throws StartException {
        for (ListenUrl url : config.listeners().metrics()) {
            if (!isClosed) {
                MetricsHttp http =
                        new MetricsHttp(
                                endpoints,
                                (request, uri, response, identity) ->
                                        metricsFilter.handle(request, uri, response, identity));
                ListeningSocket socket;
                try {
                    socket = ports.table().listen(url, SocketTable.Use.CLIENTS, eventLoops);
                } catch (IOException e) {
                    throw new StartException(ListenAddresses.bindErrorMessage(url, e), e);
                }
                // This port never stops accepting, because probes must always get a response.
                httpListeners.add(
                        HttpListener.startWithRouter(
                                socket,
                                security.forMetricsUrl(url),
                                metricsCharges.routerTo(new Destination(/* methods= */ null, http)),
                                /* connectionLimit= */ null));

                log.info("serving metrics", "address", url.text());
            }
        }
    }

    /**
     * Starts the listeners for clients.
     *
     * @param beforeListening runs when the services are ready, just before the ports accept
     *     connections. It may wait for a moment
     */
    synchronized void serve(ServiceContext context, DiskWatchdog watchdog, Runnable beforeListening)
            throws StartException {
        if (isClosed) {
            return;
        }
        StoreServices store =
                sharedServices.buildForMainStore(
                        new StoreServices.Store(
                                context,
                                watchdog,
                                addedCalls,
                                addedStreams,
                                /* methodDecorator= */ UnaryOperator.identity()));
        var _ = store.startTimers();
        router.setMainStore(store.destination());
        mainServices.complete(store);
        beforeListening.run();
        listenOnOwnPorts(context.memory());
        boolean hasSeparateHttpPorts = !config.listeners().clientHttp().isEmpty();
        log.info("ready to serve client requests");
        // One listener may serve two URLs: one with TLS and one without.
        for (ListenUrl url : config.listeners().client()) {
            url.servedUrls()
                    .forEach(served ->
                            logServing(served, hasSeparateHttpPorts ? "grpc" : "grpc+http"));
        }
        for (ListenUrl url : config.listeners().clientHttp()) {
            url.servedUrls().forEach(served -> logServing(served, "http"));
        }
    }

    /** Starts the listeners of the configured client URLs, except for those that run already. */
    private void listenOnOwnPorts(MemoryBudget memory) throws StartException {
        boolean servesHttp = ports.clientHttp().isEmpty();
        for (; startedListeners < ports.client().size(); startedListeners++) {
            BoundPorts.Port port = ports.client().get(startedListeners);
            ClientListener listener =
                    ClientListener.start(
                            port.getOrBindSocket(),
                            options(memory),
                            router,
                            security.forClientUrl(port.url()),
                            servesHttp);
            listeners.add(listener);
            anyClientListener = listener;
        }
        for (; startedHttpListeners < ports.clientHttp().size(); startedHttpListeners++) {
            BoundPorts.Port port = ports.clientHttp().get(startedHttpListeners);
            httpListeners.add(
                    HttpListener.startWithRouter(
                            port.getOrBindSocket(),
                            security.forClientUrl(port.url()),
                            router,
                            connectionLimit));
        }
    }

    /**
     * Returns the connection setup for a gRPC client that has connected to the peer port without
     * TLS. etcd 3.5 serves such clients. Returns null until a client listener has started. It also
     * returns null if a client port has TLS, because clients could otherwise bypass TLS through the
     * peer port. This does not block.
     */
    ListeningSocket.@Nullable ConnectionInitializer setupForPeerPort() {
        ClientListener listener = anyClientListener;
        if (listener == null || hasTls()) {
            return null;
        }
        if (!hasWarnedOfPeerPort.getAndSet(true)) {
            log.warn(
                    "a client has connected to the peer port, which serves clients only until the cluster's version is raised to 3.6");
        }
        return listener.setup();
    }

    @Override
    public synchronized void listenEarly(MemoryBudget memory) {
        try {
            if (!isClosed) {
                listenOnOwnPorts(memory);
            }
        } catch (StartException e) {
            // serve() tries again, and ends the member if that fails.
            log.warn("cannot open a client port yet", "error", e.getMessage());
        }
    }

    @Override
    public @Nullable StoreServices mainServices() {
        return mainServices.getNow(null);
    }

    @Override
    public CompletionStage<?> mainServicesReady() {
        return mainServices;
    }

    @Override
    public StoreServices servicesOf(StoreServices.Store store) throws StartException {
        return sharedServices.buildForKeyspace(store);
    }

    @Override
    public List<Channel> mainConnections() {
        return router.mainConnections();
    }

    @Override
    public List<Channel> routeWith(Router next) {
        return router.delegateTo(next);
    }

    @Override
    public void limitClientsOnPeerLoop() {
        eventLoops.limitClientsOnPeerLoop();
    }

    @Override
    public void setMetricsFilter(MetricsHttp.Interceptor next) {
        metricsFilter = next;
    }

    /**
     * Opens one more port, for a keyspace. It binds without holding this object's lock. Each bind
     * waits for an event loop, and {@link #serve} must not wait for the ports of hundreds of
     * keyspaces.
     */
    @Override
    public AutoCloseable listen(ListenUrl url, Router portRouter, MemoryBudget memory)
            throws IOException {
        String obstacle = isClosed ? STOPPING : whyPortUnavailable(url.port());
        if (obstacle != null) {
            throw new IOException(obstacle);
        }
        ListeningSocket socket;
        try {
            socket = ports.table().listen(url, SocketTable.Use.KEYSPACE, eventLoops);
        } catch (IOException e) {
            throw new IOException(ListenAddresses.bindErrorMessage(url, e), e);
        }
        ClientListener listener = acceptUnlessClosed(socket, url, portRouter, memory);
        if (listener == null) {
            socket.close();
            throw new IOException(STOPPING);
        }
        return () -> {
            synchronized (this) {
                listeners.remove(listener);
            }
            listener.close();
        };
    }

    /** Starts a listener on the socket. Returns null if the member is stopping. */
    private synchronized @Nullable ClientListener acceptUnlessClosed(
            ListeningSocket socket, ListenUrl url, Router portRouter, MemoryBudget memory) {
        if (isClosed) {
            return null;
        }
        ClientListener listener =
                ClientListener.start(
                        socket,
                        options(memory),
                        portRouter,
                        security.forClientUrl(url),
                        /* servesHttp= */ true);
        listeners.add(listener);
        return listener;
    }

    /**
     * Returns why a keyspace cannot have this port, or null if it can. This checks the flags,
     * because binding would not reveal every conflict: ports may be shared, and those for metrics
     * open later.
     */
    @Override
    public @Nullable String whyPortUnavailable(int port) {
        ServerConfig.Listeners own = config.listeners();
        if (own.client().stream().allMatch(ListenUrl::isUnix)) {
            return "--listen-client-urls has only Unix sockets";
        }
        boolean isTaken =
                Stream.of(own.client(), own.clientHttp(), own.peer(), own.metrics())
                        .flatMap(List::stream)
                        .anyMatch(url -> url.port() == port);
        return isTaken ? "the member itself listens on port " + port : null;
    }

    @Override
    public int connectionsMax() {
        return connectionLimit == null ? Integer.MAX_VALUE : connectionLimit.connectionsMax();
    }

    @Override
    public boolean hasTls() {
        return security.client() != null;
    }

    @Override
    public boolean verifiesCertificates() {
        return hasTls() && config.clients().tls().demandsCertificate();
    }

    private void logServing(ListenUrl url, String traffic) {
        if (url.isSecure()) {
            log.info(
                    "serving client traffic securely",
                    "traffic",
                    traffic,
                    "address",
                    url.address());
        } else {
            log.info(
                    "serving client traffic insecurely; this is strongly discouraged!",
                    "traffic",
                    traffic,
                    "address",
                    url.address());
        }
    }

    /**
     * Returns the limit for concurrent calls on one connection. As in etcd, a flag of 0 means no
     * limit.
     */
    private int streamsMax() {
        long configuredMax = config.requests().concurrentStreamsMax();
        return configuredMax == 0
                ? Integer.MAX_VALUE
                : (int) Math.min(configuredMax, Integer.MAX_VALUE);
    }

    private ListenerOptions options(MemoryBudget memory) {
        ClientPortConfig clients = config.clients();
        return new ListenerOptions(
                streamsMax(),
                clients.pingGapNanosMin(),
                clients.pingIntervalNanos(),
                clients.pingTimeoutNanos(),
                memory,
                clients.hasClientCertAuth(),
                connectionLimit);
    }

    @Override
    public void close() {
        List<ClientListener> open;
        List<HttpListener> openHttp;

        synchronized (this) {
            isClosed = true;
            open = List.copyOf(listeners);
            openHttp = List.copyOf(httpListeners);
        }
        if (ports.table().isHandingOver()) {
            handOver(open, openHttp);
        } else {
            stop(open, openHttp);
        }
        sharedServices.close();
    }

    /**
     * Ends the clients' connections, because a new process takes over the member. The listening
     * sockets stay open, so new connections wait in the kernel for the next process.
     */
    private void handOver(List<ClientListener> open, List<HttpListener> openHttp) {
        ports.table().stopAccepting();
        eventLoops.awaitAccepted();
        List<Channel> all = new ArrayList<>();
        open.forEach(listener -> all.addAll(listener.connections()));
        openHttp.forEach(listener -> all.addAll(listener.connections()));
        int cutWithRunningCalls = ConnectionDrain.run(all, new SystemClock());
        if (cutWithRunningCalls > 0) {
            log.warn(
                    "hand-over: stopped waiting for running calls",
                    "connections",
                    cutWithRunningCalls);
        }
        log.info("hand-over: ended the connections of clients", "connections", all.size());
    }

    private void stop(List<ClientListener> open, List<HttpListener> openHttp) {
        openHttp.forEach(HttpListener::close);
        open.forEach(ClientListener::stopAccepting);
        // If the member was never ready, these sockets have no listener, but clients may wait
        // there.
        ports.client().forEach(BoundPorts.Port::close);
        ports.clientHttp().forEach(BoundPorts.Port::close);
        awaitCalls();
        long end = System.nanoTime() + GRACE_NANOS;
        for (ClientListener listener : open) {
            try {
                listener.closeAfter(end - System.nanoTime());
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                listener.close();
            }
        }
    }

    private void awaitCalls() {
        StoreServices store = mainServices();
        try {
            if (store != null) {
                store.awaitCalls();
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
