package dev.plinth.client;

import dev.plinth.client.engine.OrderingGuard;
import dev.plinth.client.engine.RpcClientSettings;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.RouteResolver;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A client for a cluster of Plinth or etcd. The first call opens connections to all servers. Calls
 * are spread over the healthy servers.
 *
 * <p>{@link #with}, {@link #namespace} and {@link #ordered} return <em>views</em>: clients with
 * other settings that share this client's connections and streams, and so are cheap to create.
 * Closing any view closes the client. Any thread may use it.
 */
public final class PlinthClient implements AutoCloseable {
    private final SharedState shared;
    private final CallOptions options;
    private final Namespace namespace;

    /** Null unless this view is {@link #ordered}. */
    private final @Nullable OrderingGuard ordering;

    private final Kv kv;
    private final Watches watches;
    private final Leases leases;
    private final Cluster cluster;
    private final Maintenance maintenance;
    private final Auth auth;

    private PlinthClient(
            SharedState shared,
            CallOptions options,
            Namespace namespace,
            @Nullable OrderingGuard ordering) {
        this.shared = shared;
        this.options = options;
        this.namespace = namespace;
        this.ordering = ordering;
        this.kv = new Kv(new AsyncKv(shared.calls(), options, namespace, ordering));
        this.watches =
                new Watches(
                        kv,
                        shared.multiplexerFor(options),
                        shared.watchBufferBytes(),
                        namespace,
                        shared.calls().executor());
        this.leases =
                new Leases(
                        new AsyncLeases(shared.calls(), options, namespace),
                        shared.renewerFor(options));
        this.cluster = new Cluster(shared.calls(), options);
        this.maintenance = new Maintenance(shared.calls(), options);
        this.auth = new Auth(shared.calls(), options);
    }

    /**
     * Starts building a client.
     *
     * @param endpoints servers of one cluster: {@code host:port}, or URLs with the scheme http,
     *     https, unix or unixs. The scheme of the first one decides whether TLS is used.
     */
    public static Builder builder(String... endpoints) {
        return new Builder(List.of(endpoints));
    }

    /**
     * Creates a client with default settings.
     *
     * @throws IllegalArgumentException if an endpoint is invalid
     */
    public static PlinthClient of(String... endpoints) {
        return builder(endpoints).build();
    }

    /** Reads and writes keys. */
    public Kv kv() {
        return kv;
    }

    /** Watches keys for changes. */
    public Watches watches() {
        return watches;
    }

    /** Grants and renews leases. */
    public Leases leases() {
        return leases;
    }

    /** Lists and changes the members of the cluster. */
    public Cluster cluster() {
        return cluster;
    }

    /** Maintains individual members. */
    public Maintenance maintenance() {
        return maintenance;
    }

    /** Manages users, roles and permissions. */
    public Auth auth() {
        return auth;
    }

    /**
     * Replaces the endpoints with the client URLs of the current cluster members. It skips learners
     * and members that have not started yet. It also skips URLs that would make this client change
     * between TLS and plain text, or between TCP and Unix sockets. If no URL is left, the endpoints
     * stay as they are.
     *
     * @throws EtcdException if no member responds
     */
    public void sync() {
        shared.useReportedEndpoints(
                cluster.members().stream()
                        .filter(member -> !member.isLearner())
                        .flatMap(member -> member.clientUrls().stream())
                        .map(Endpoint::of)
                        .toList());
    }

    /** Returns a view that makes its calls with other options. */
    public PlinthClient with(CallOptions other) {
        return new PlinthClient(shared, other, namespace, ordering);
    }

    /**
     * Returns a view that adds a prefix to all keys and hides it from the program. Views can be
     * nested.
     */
    public PlinthClient namespace(Bytes prefix) {
        return new PlinthClient(shared, options, namespace.nested(prefix), ordering);
    }

    /**
     * Returns a view whose reads never go back in time, not even serializable ones. If a response
     * is older than an earlier response of this view, the view asks other members before it fails
     * with {@link Reason#STALE_MEMBERS}.
     */
    public PlinthClient ordered() {
        OrderingGuard guard =
                new OrderingGuard(shared.endpoints(), () -> EtcdException.of(Reason.STALE_MEMBERS));
        return new PlinthClient(shared, options, namespace, guard);
    }

    /** Returns the current endpoints as they were given. */
    public List<String> endpoints() {
        return shared.endpoints().current().stream().map(Endpoint::text).toList();
    }

    /**
     * Replaces the endpoints by other servers of the same cluster. Streams to servers that are no
     * longer listed are reopened elsewhere.
     *
     * @throws IllegalArgumentException if the list is empty or an endpoint is invalid
     */
    public void endpoints(List<String> newEndpoints) {
        shared.endpoints().replace(Builder.parseEndpoints(newEndpoints));
    }

    /** Closes the client. Everything in progress fails with {@link EtcdException.Cancelled}. */
    @Override
    public void close() {
        shared.close();
    }

    /**
     * Builds a client. Every setting has a default. Durations must be positive unless stated
     * otherwise.
     */
    public static final class Builder {
        private static final int DEFAULT_SEND_BYTES = 2 << 20;
        private static final long DEFAULT_WATCH_BUFFER_BYTES = 16 << 20;

        // The oldest server version that rejectOldCluster accepts.
        private static final int OLDEST_MAJOR = 3;
        private static final int OLDEST_MINOR = 6;

        private final List<Endpoint> endpoints;
        private @Nullable TlsConfig tls;
        private RpcClientSettings.@Nullable User user;
        private @Nullable Supplier<String> token;
        private Duration defaultDeadline = Duration.ofSeconds(30);
        private Duration keepAliveTime = Duration.ofSeconds(10);
        private Duration keepAliveTimeout = Duration.ofSeconds(5);
        private RetryPolicy retry = RetryPolicy.DEFAULT;
        private int sendBytesMax = DEFAULT_SEND_BYTES;
        private int receiveBytesMax = Integer.MAX_VALUE;
        private boolean checksHealth = true;
        private long watchBufferBytes = DEFAULT_WATCH_BUFFER_BYTES;
        private @Nullable Executor executor;
        private @Nullable Duration autoSync;
        private RouteResolver routes = RouteResolver.DIRECT;
        private boolean rejectsOldCluster;

        private Builder(List<String> endpoints) {
            this.endpoints = parseEndpoints(endpoints);
        }

        private static List<Endpoint> parseEndpoints(List<String> texts) {
            List<Endpoint> parsed = new ArrayList<>(texts.size());
            for (String text : texts) {
                parsed.add(Endpoint.of(text));
            }
            if (parsed.isEmpty()) {
                throw new IllegalArgumentException("etcdclient: no available endpoints");
            }
            return parsed;
        }

        private static Duration requirePositive(Duration time) {
            if (!time.isPositive()) {
                throw new IllegalArgumentException("must be positive: " + time);
            }
            return time;
        }

        /**
         * Encrypts connections with these settings. Without this call, connections are encrypted
         * only if the first endpoint is an {@code https} or {@code unixs} URL, and the client
         * trusts the system's certificate authorities.
         */
        public Builder tls(TlsConfig config) {
            tls = config;
            return this;
        }

        /**
         * Logs in before the first call, and again when the token has expired. Servers without
         * authentication accept any user.
         *
         * @param password the client keeps a copy, so the caller may clear the array
         */
        public Builder user(String name, char[] password) {
            user =
                    new RpcClientSettings.User(
                            name, new String(Arrays.copyOf(password, password.length)));
            return this;
        }

        /**
         * Uses tokens supplied by the program. The client asks for a new one when a server rejects
         * the current one, and when it opens a stream. It calls {@code source} on a separate
         * thread, so {@code source} may block.
         */
        public Builder token(Supplier<String> source) {
            token = source;
            return this;
        }

        /** Sets the time limit for calls without a deadline of their own. Default: 30 s. */
        public Builder defaultDeadline(Duration time) {
            defaultDeadline = requirePositive(time);
            return this;
        }

        /**
         * Sets how connections with open calls are probed. Default: after 10 s of silence, with 5 s
         * to respond.
         *
         * @param time zero to disable probes; gRPC raises values below 10 s to 10 s
         */
        public Builder keepAlive(Duration time, Duration timeout) {
            if (time.isNegative()) {
                throw new IllegalArgumentException("negative: " + time);
            }
            keepAliveTime = time;
            keepAliveTimeout = requirePositive(timeout);
            return this;
        }

        /**
         * Sets how calls are retried, if retrying is safe. Default: {@link RetryPolicy#DEFAULT}.
         */
        public Builder retry(RetryPolicy policy) {
            retry = policy;
            return this;
        }

        /** Sets the largest request in bytes. Default: 2 MiB. */
        public Builder sendBytesMax(int bytes) {
            sendBytesMax = bytes;
            return this;
        }

        /** Sets the largest response in bytes. Default: 2 GiB. */
        public Builder receiveBytesMax(int bytes) {
            receiveBytesMax = bytes;
            return this;
        }

        /** Sets whether to avoid servers that report themselves unhealthy. Default: true. */
        public Builder checksHealth(boolean checks) {
            checksHealth = checks;
            return this;
        }

        /**
         * Sets how much memory the unread events of one watch may take. At that limit, the client
         * asks the server to stop sending. Default: 16 MiB.
         */
        public Builder watchBufferBytes(long bytes) {
            if (bytes <= 0) {
                throw new IllegalArgumentException("must be positive: " + bytes);
            }
            watchBufferBytes = bytes;
            return this;
        }

        /**
         * Sets the executor that processes responses and completes futures; dependent stages
         * therefore run on it too. Default: a new virtual thread for each task. Work that blocks,
         * such as watch callbacks, always runs on separate virtual threads, so a single-threaded
         * executor is enough.
         */
        public Builder executor(Executor callbacks) {
            executor = callbacks;
            return this;
        }

        /**
         * Connects through the proxy in {@code HTTPS_PROXY}, except to loopback addresses and to
         * the hosts in {@code NO_PROXY}, as etcd's client for Go does. By default no proxy is used.
         *
         * @param environment the variables, usually {@link System#getenv()}
         */
        public Builder proxyVariables(Map<String, String> environment) {
            routes = RouteResolver.of(Map.copyOf(environment));
            return this;
        }

        /**
         * Calls {@link PlinthClient#sync} periodically. If no member responds, the endpoints stay
         * as they are. Default: never.
         */
        public Builder autoSync(Duration every) {
            autoSync = requirePositive(every);
            return this;
        }

        /**
         * Sets whether {@link #build} asks every server for its version and fails if one is older
         * than 3.6. It then blocks until they respond. Default: false.
         */
        public Builder rejectOldCluster(boolean rejects) {
            rejectsOldCluster = rejects;
            return this;
        }

        /**
         * Creates the client. This does not wait for a server, unless {@link #rejectOldCluster} is
         * set.
         *
         * @throws EtcdException with {@link Reason#OLD_CLUSTER} if a server is too old, or with
         *     another reason if a server does not report its version within the default deadline
         * @throws IllegalArgumentException if settings contradict each other or TLS files cannot be
         *     read
         */
        public PlinthClient build() {
            if (user != null && token != null) {
                throw new IllegalArgumentException(
                        "Username/Password and Token configurations are mutually exclusive");
            }
            if (receiveBytesMax < sendBytesMax) {
                throw new IllegalArgumentException(
                        String.format(
                                Locale.ROOT,
                                "gRPC message recv limit (%d bytes) must be greater than send"
                                        + " limit (%d bytes)",
                                receiveBytesMax,
                                sendBytesMax));
            }
            Executor tasks =
                    Executors.newThreadPerTaskExecutor(
                            Thread.ofVirtual().name("plinth-client-", 0).factory());
            RpcClientSettings settings =
                    new RpcClientSettings(
                            endpoints,
                            routes,
                            tls == null ? null : tls.files(),
                            user,
                            token,
                            defaultDeadline,
                            keepAliveTime,
                            keepAliveTimeout,
                            /* keepAliveWithoutCalls= */ false,
                            retry.toRules(),
                            sendBytesMax,
                            receiveBytesMax,
                            /* windowBytes= */ 0,
                            /* spreadsCalls= */ true,
                            checksHealth,
                            executor == null ? tasks : executor,
                            tasks);
            if (rejectsOldCluster) {
                for (Endpoint endpoint : endpoints) {
                    // A client's first endpoint decides whether it uses TLS. Set this endpoint's
                    // scheme so that the temporary client decides like the real one.
                    Endpoint alone = endpoint.withTls(settings.encrypts());
                    try (PlinthClient temporaryClient =
                            open(settings.withEndpoints(List.of(alone)))) {
                        requireSupported(temporaryClient.maintenance().status().version());
                    }
                }
            }
            PlinthClient client = open(settings);
            if (autoSync != null) {
                client.shared.repeat(autoSync, client::sync);
            }
            return client;
        }

        private PlinthClient open(RpcClientSettings settings) {
            return new PlinthClient(
                    SharedState.open(settings, watchBufferBytes),
                    CallOptions.DEFAULT,
                    Namespace.NONE,
                    /* ordering= */ null);
        }

        private static void requireSupported(String version) {
            String[] parts = version.split("\\.", 3);
            int major = parts.length < 2 ? 0 : Integer.parseInt(parts[0]);
            if (major < OLDEST_MAJOR
                    || (major == OLDEST_MAJOR && Integer.parseInt(parts[1]) < OLDEST_MINOR)) {
                throw EtcdException.of(Reason.OLD_CLUSTER);
            }
        }
    }
}
