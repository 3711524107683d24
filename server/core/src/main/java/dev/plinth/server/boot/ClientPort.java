package dev.plinth.server.boot;

import com.google.protobuf.StringValue;
import dev.plinth.server.boot.process.PortCheck;
import dev.plinth.server.clients.api.CallMetrics;
import dev.plinth.server.clients.api.Services;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.gateway.HttpGateway;
import dev.plinth.server.clients.gateway.HttpOptions;
import dev.plinth.server.clients.http.HttpListener;
import dev.plinth.server.clients.listener.ClientListener;
import dev.plinth.server.clients.listener.ConnectionLimit;
import dev.plinth.server.clients.listener.ListenerOptions;
import dev.plinth.server.clients.listener.PlainHttp;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.status.DebugEndpoints;
import dev.plinth.server.clients.status.DiskWatchdog;
import dev.plinth.server.clients.status.MetricsHttp;
import dev.plinth.server.clients.status.Site;
import dev.plinth.server.clients.status.StatusEndpoints;
import dev.plinth.server.clients.status.WebConsole;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.shared.config.ClientPortConfig;
import dev.plinth.server.shared.config.FeatureGates.Gate;
import dev.plinth.server.shared.config.ListenUrl;
import dev.plinth.server.shared.config.ServerConfig;
import dev.plinth.server.shared.config.TracingConfig;
import dev.plinth.server.shared.lifecycle.StartException;
import dev.plinth.server.shared.observe.Log;
import dev.plinth.server.shared.observe.Metrics;
import dev.plinth.server.shared.observe.ProcessMetrics;
import dev.plinth.server.shared.observe.Tracing;
import dev.plinth.server.shared.tls.ListenerSecurity;
import io.grpc.MethodDescriptor;
import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The listeners for clients. Those for metrics and health start immediately, the others once the
 * member is ready. With {@code --listen-client-http-urls}, gRPC and HTTP have separate ports.
 */
final class ClientPort implements AutoCloseable {

    /** How long calls may continue after the shutdown has begun. */
    private static final long GRACE_NANOS = 500_000_000L;

    /** File descriptors that clients leave to the rest of the member, as in etcd. */
    private static final int RESERVED_FILES = 150;

    private final ServerConfig config;
    private final Log log;
    private final SocketLoops transport;
    private final ListenerSecurity security;
    private final ExecutorService lookups;
    private final @Nullable ConnectionLimit connections;
    private final List<ClientListener> listeners = new ArrayList<>();
    private final List<AutoCloseable> httpListeners = new ArrayList<>();

    private volatile @Nullable AutoCloseable tracing;
    private final Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>>
            insightCalls = new LinkedHashMap<>();
    private boolean isClosed;

    private ClientPort(
            ServerConfig config,
            SocketLoops transport,
            ListenerSecurity security,
            ExecutorService lookups,
            @Nullable ConnectionLimit connections,
            Log log) {
        this.config = config;
        this.transport = transport;
        this.security = security;
        this.lookups = lookups;
        this.connections = connections;
        this.log = log;
    }

    ListenerSecurity security() {
        return security;
    }

    /**
     * Reads certificates and keys, without listening yet.
     *
     * @param clock for the validity periods of certificates
     * @throws StartException if they are not usable
     */
    static ClientPort open(
            ServerConfig config,
            SocketLoops transport,
            InstantSource clock,
            RandomGenerator random,
            Log log)
            throws StartException {
        ConnectionLimit connections = connectionLimit(ProcessMetrics.filesMax(), log);
        ExecutorService lookups = Executors.newVirtualThreadPerTaskExecutor();
        return new ClientPort(
                config,
                transport,
                ListenerSecurity.open(config, clock, random, lookups, log),
                lookups,
                connections,
                log);
    }

    /**
     * The limit for all client ports together.
     *
     * @param filesMax how many files the process may open; 0 if unknown
     */
    private static @Nullable ConnectionLimit connectionLimit(long filesMax, Log log)
            throws StartException {
        if (filesMax == 0) {
            return null;
        }
        if (filesMax <= RESERVED_FILES) {
            throw new StartException(
                    String.format(
                            Locale.ROOT,
                            "file descriptor limit is too low: needs more than %d, found %d",
                            RESERVED_FILES,
                            filesMax));
        }
        int most = (int) Math.min(filesMax - RESERVED_FILES, Integer.MAX_VALUE);
        return new ConnectionLimit(
                most,
                () ->
                        log.warn(
                                "too many client connections; new ones wait until others close",
                                "limit",
                                most));
    }

    /** Call this before {@link #serve}. */
    synchronized void add(
            MethodDescriptor<StringValue, StringValue> method,
            UnaryHandler.Method<StringValue> handler) {
        insightCalls.put(method, handler);
    }

    /** Starts the listeners for metrics and health. */
    synchronized void serveMetrics(StatusEndpoints endpoints) throws StartException {
        for (ListenUrl url : config.listeners().metrics()) {
            if (!isClosed) {
                // Probes must get a response even while clients use up their connections.
                addHttp(url, security.ofMetrics(url), new MetricsHttp(endpoints), null);
                log.info("serving metrics", "address", url.text());
            }
        }
    }

    /**
     * Starts the listeners for clients.
     *
     * @param beforeListening runs when only the ports are left to open, and may wait for a moment
     */
    synchronized void serve(
            ServiceContext context,
            Metrics metrics,
            DiskWatchdog watchdog,
            Runnable beforeListening)
            throws StartException {
        if (isClosed) {
            return;
        }
        Services services =
                new Services(
                        context,
                        config.gates().isOn(Gate.STOP_GRPC_SERVICE_ON_DEFRAG),
                        insightCalls);
        Executor background = context.threads().background();
        int messageBytesMax = context.limits().messageBytesMax();
        CallMetrics calls =
                new CallMetrics(
                        metrics,
                        config.clients().hasExtensiveMetrics(),
                        context.measurements().clock());
        Function<MethodDescriptor<?, ?>, Meter> spans = spans(context);
        MethodTable methods =
                new MethodTable(
                        services.methods(spans),
                        config.tracing() == null
                                ? calls::of
                                : method -> Meter.both(calls.of(method), spans.apply(method)),
                        messageBytesMax);
        HttpGateway gateway =
                new HttpGateway(
                        new LocalServices(methods, context.threads().timer()),
                        new StatusEndpoints(context.state(), metrics, watchdog, log),
                        httpOptions(messageBytesMax, context.memory()),
                        context.state().auth()::isEnabled,
                        sites(context),
                        background);
        beforeListening.run();
        boolean isSplit = !config.listeners().clientHttp().isEmpty();
        for (ListenUrl url : config.listeners().client()) {
            try {
                listeners.add(
                        ClientListener.start(
                                PortCheck.address(url, transport),
                                transport,
                                options(context.memory()),
                                methods,
                                security.of(url),
                                isSplit ? null : gateway));
            } catch (IOException e) {
                throw new StartException(PortCheck.failure(url, e), e);
            }
        }
        for (ListenUrl url : config.listeners().clientHttp()) {
            addHttp(url, security.of(url), gateway, connections);
        }
        log.info("ready to serve client requests");
        for (ListenUrl url : config.listeners().client()) {
            url.served().forEach(served -> tell(served, isSplit ? "grpc" : "grpc+http"));
        }
        for (ListenUrl url : config.listeners().clientHttp()) {
            url.served().forEach(served -> tell(served, "http"));
        }
    }

    /** Tracing is optional; without it, none of its classes are loaded. */
    private Function<MethodDescriptor<?, ?>, Meter> spans(ServiceContext context)
            throws StartException {
        TracingConfig settings = config.tracing();
        if (settings == null) {
            return _ -> Meter.NONE;
        }
        try {
            Tracing spans = Tracing.open(settings, context.measurements().clock());
            tracing = spans;
            log.info(
                    "distributed tracing enabled",
                    "address",
                    settings.address(),
                    "service-name",
                    settings.serviceName(),
                    "service-instance-id",
                    settings.instanceId(),
                    "sampling-rate",
                    settings.sampledOfAMillion());
            return spans::of;
        } catch (IllegalArgumentException e) {
            throw new StartException(
                    "--distributed-tracing-address=%s: %s"
                            .formatted(settings.address(), e.getMessage()),
                    e);
        }
    }

    private List<Site> sites(ServiceContext context) throws StartException {
        List<Site> sites = new ArrayList<>();
        sites.add(
                new DebugEndpoints(
                        context.state().member(),
                        config.clients().hasProfiles(),
                        // /debug/vars shows this. Other flags may contain secrets.
                        List.of("etcd", "--name=" + config.identity().name()),
                        context.threads().background()));
        if (config.clients().hasConsole()) {
            try {
                sites.add(new WebConsole());
            } catch (IOException e) {
                throw new StartException(String.valueOf(e.getMessage()), e);
            }
        }
        return sites;
    }

    private void tell(ListenUrl url, String traffic) {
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

    private void addHttp(
            ListenUrl url,
            dev.plinth.server.shared.tls.@Nullable ServerTls tls,
            PlainHttp http,
            @Nullable ConnectionLimit counted)
            throws StartException {
        try {
            httpListeners.add(
                    HttpListener.start(
                            PortCheck.address(url, transport), transport, tls, http, counted));
        } catch (IOException e) {
            throw new StartException(PortCheck.failure(url, e), e);
        }
    }

    private HttpOptions httpOptions(int messageBytesMax, MemoryBudget memory) {
        ClientPortConfig clients = config.clients();
        return new HttpOptions(
                clients.hasGateway(),
                clients.origins(),
                clients.hosts(),
                clients.usesCertificates(),
                messageBytesMax,
                memory);
    }

    /** Like in etcd, 0 means no limit. */
    private int streamsMax() {
        long most = config.requests().concurrentStreamsMax();
        return most == 0 ? Integer.MAX_VALUE : (int) Math.min(most, Integer.MAX_VALUE);
    }

    private ListenerOptions options(MemoryBudget memory) {
        ClientPortConfig clients = config.clients();
        return new ListenerOptions(
                streamsMax(),
                clients.pingGapNanosMin(),
                clients.pingIntervalNanos(),
                clients.pingTimeoutNanos(),
                memory,
                clients.usesCertificates(),
                connections);
    }

    @Override
    public void close() {
        List<ClientListener> open;
        List<AutoCloseable> openHttp;

        synchronized (this) {
            isClosed = true;
            open = List.copyOf(listeners);
            openHttp = List.copyOf(httpListeners);
        }
        for (AutoCloseable listener : openHttp) {
            try {
                listener.close();
            } catch (Exception e) {
                log.error("failed to stop", e, "part", "http listener");
            }
        }
        open.forEach(ClientListener::acceptNoMore);
        long end = System.nanoTime() + GRACE_NANOS;
        for (ClientListener listener : open) {
            try {
                listener.closeAfter(end - System.nanoTime());
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                listener.close();
            }
        }

        AutoCloseable spans = tracing;
        if (spans != null) {
            closeTracing(spans);
        }
        removeSockets();
        lookups.shutdownNow();
    }

    private void closeTracing(AutoCloseable spans) {
        try {
            spans.close();
        } catch (Exception e) {
            log.error("failed to stop", e, "part", "tracing");
        }
    }

    private void removeSockets() {
        for (List<ListenUrl> urls :
                List.of(
                        config.listeners().client(),
                        config.listeners().clientHttp(),
                        config.listeners().metrics())) {
            for (ListenUrl url : urls) {
                PortCheck.removeSocket(url, log);
            }
        }
    }
}
