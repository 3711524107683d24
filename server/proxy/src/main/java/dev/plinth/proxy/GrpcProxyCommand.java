package dev.plinth.proxy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.cli.Command;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.TlsConfig;
import dev.plinth.client.engine.EventLoops;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.proxy.memory.ResponseChargeInterceptor;
import dev.plinth.proxy.memory.StreamWindows;
import dev.plinth.server.boot.discovery.SrvEndpointFinder;
import dev.plinth.server.boot.process.ListenAddresses;
import dev.plinth.server.clients.api.CallMetrics;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.http.GeneratedPages;
import dev.plinth.server.clients.http.HttpListener;
import dev.plinth.server.clients.listener.ClientListener;
import dev.plinth.server.clients.listener.ConnectionLimit;
import dev.plinth.server.clients.listener.ListenerOptions;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.observability.ProcessMetrics;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.tls.TlsException;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.walio.io.SystemClock;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ServerServiceDefinition;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The command {@code etcd grpc-proxy start}: serves clients like a member, and gets the responses
 * from the members.
 */
record GrpcProxyCommand(ProxyContext context) {
    private static final long DIAL_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /**
     * The proxy reads requests of up to this size (gRPC's default) or {@code --max-send-bytes},
     * whichever is larger. {@link UpstreamCallInterceptor} then rejects those above {@code
     * --max-send-bytes}.
     */
    private static final int DEFAULT_REQUEST_BYTES_MAX = 4 << 20;

    Command command() {
        return new Command("grpc-proxy <subcommand>", "grpc-proxy related command")
                .add(
                        new Command("start", "start the grpc proxy")
                                .flags(GrpcProxyFlags.all())
                                .does(this::start));
    }

    private void start(ParsedFlags flags) throws ToolFailure {
        GrpcProxyFlags.validate(flags, context);
        if (flags.isOn("debug")) {
            context.enableDebugLog().run();
        }
        HostPort listen = HostPort.parse(flags.text("listen-addr"));
        if (listen == null) {
            throw context.failOnStderr(
                    "listen tcp: address " + flags.text("listen-addr") + ": not host:port");
        }
        List<String> endpoints = endpoints(flags);
        // With 0 loops, the transport gets Netty's default number.
        try (ExecutorService background = Executors.newVirtualThreadPerTaskExecutor();
                ScheduledExecutorService timer =
                        Executors.newSingleThreadScheduledExecutor(
                                Thread.ofPlatform().name("timer").daemon().factory());
                SocketLoops transport = SocketLoops.open(/* loops= */ 0);
                EventLoops clientLoops = EventLoops.fastest()) {
            ProxyTls tls = ProxyTls.open(flags, listen, background, context.log());
            try (EtcdClient cluster = client(flags, endpoints, tls.toMembers(), clientLoops);
                    EtcdClient self =
                            client(
                                    flags,
                                    List.of(ownAddress(flags, listen)),
                                    tls.toSelf(),
                                    clientLoops);
                    ProxyDirectory directory = directory(flags, cluster)) {
                if (directory != null) {
                    directory.start(background);
                }
                Supplier<List<Member>> proxies = proxyListSupplier(flags, directory);
                serve(
                        flags,
                        listen,
                        new Parts(tls, cluster, self, proxies, transport, background, timer));
            }
        } catch (TlsException | CallFailure | IOException e) {
            throw context.failOnStderr(String.valueOf(e.getMessage()));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * The objects that {@link #serve} needs.
     *
     * @param cluster a client of the cluster's members
     * @param self a client of this proxy, with which it checks its own health
     * @param proxies supplies the proxies, which clients get as the member list; null to pass on
     *     the real list
     */
    private record Parts(
            ProxyTls tls,
            EtcdClient cluster,
            EtcdClient self,
            @Nullable Supplier<List<Member>> proxies,
            SocketLoops transport,
            ExecutorService background,
            ScheduledExecutorService timer) {}

    private void serve(ParsedFlags flags, HostPort listen, Parts parts)
            throws IOException, InterruptedException {
        Metrics metrics = new Metrics();
        ProcessMetrics.register(metrics);
        CallMetrics calls = new CallMetrics(metrics, /* isExtensive= */ false, new SystemClock());
        int sendBytesMax = GrpcProxyFlags.sendBytesMax(flags);
        MemoryPlan plan = MemoryPlan.ofProcess();
        StreamWindows windows =
                new StreamWindows(
                        new MemoryBudget(plan.proxyWindowsBytes()), plan.proxyStreamWindowBytes());
        windows.memory().setTimer(parts.timer());
        Channel cluster =
                ClientInterceptors.intercept(
                        parts.cluster().channelWithToken(),
                        new ClientIdentity.Outgoing(),
                        new ResponseChargeInterceptor(!flags.text("namespace").isEmpty(), windows),
                        new UpstreamCallInterceptor(sendBytesMax));
        MemoryBudget memory = MemoryBudget.ofProcess();
        memory.connections().limitCount(ConnectionLimit.filesForConnections());
        memory.setTimer(parts.timer());
        KeyNamespace namespace = new KeyNamespace(ByteString.copyFromUtf8(flags.text("namespace")));
        List<ServerServiceDefinition> services =
                new ProxyServices(
                                cluster,
                                namespace,
                                new ReadOrder(flags.isOn("experimental-serializable-ordering")),
                                new ProxyMetrics(metrics),
                                memory,
                                scheduler(parts.background()))
                        .definitions(parts.proxies());
        if (flags.isOn("experimental-enable-grpc-logging")) {
            services = services.stream().map(new MessageLog(context.log())::withLogging).toList();
        }
        MethodTable methods =
                new MethodTable(
                        ServerCallAdapter.methods(services, memory),
                        calls::meterFor,
                        Math.max(DEFAULT_REQUEST_BYTES_MAX, sendBytesMax));
        MemberMetricsReader memberMetrics =
                new MemberMetricsReader(
                        parts.cluster(), RandomGenerator.getDefault().nextInt(Integer.MAX_VALUE));
        GeneratedPages pages =
                new ProxyPages(cluster, parts.self().channelWithToken(), memberMetrics, metrics)
                        .pages(parts.background());
        InetSocketAddress address = new InetSocketAddress(listen.host(), listen.port());
        try (ClientListener _ =
                        ClientListener.start(
                                listen.host().isEmpty()
                                        ? new InetSocketAddress(listen.port())
                                        : address,
                                parts.transport(),
                                options(flags, memory),
                                methods,
                                parts.tls().forClients(),
                                pages);
                HttpListener _ = startMetricsListener(flags, parts, pages, memory)) {
            String listening = "listening for gRPC proxy client requests";
            context.log().info(listening, "address", flags.text("listen-addr"));
            context.log().info("started gRPC proxy", "address", flags.text("listen-addr"));
            context.notifyReady().run();
            long syncNanos = flags.nanos("endpoints-auto-sync-interval");
            if (syncNanos > 0) {
                new EndpointSync(parts.cluster(), context.log()).syncPeriodically(syncNanos);
            } else {
                // Block until the process ends or this thread is interrupted.
                new CountDownLatch(1).await();
            }
        }
    }

    private static TaskScheduler scheduler(Executor background) {
        return (nanos, what) ->
                CompletableFuture.delayedExecutor(nanos, TimeUnit.NANOSECONDS, background)
                        .execute(what);
    }

    private static ListenerOptions options(ParsedFlags flags, MemoryBudget memory) {
        return new ListenerOptions(
                GrpcProxyFlags.limit(flags, "max-concurrent-streams", Integer.MAX_VALUE),
                flags.nanos("grpc-keepalive-min-time"),
                flags.nanos("grpc-keepalive-interval"),
                flags.nanos("grpc-keepalive-timeout"),
                memory,
                /* identifiesUsersByCertificate= */ false,
                /* connectionLimit= */ null);
    }

    /** Starts the listener for {@code --metrics-addr}. Returns null without that flag. */
    private @Nullable HttpListener startMetricsListener(
            ParsedFlags flags, Parts parts, GeneratedPages pages, MemoryBudget memory)
            throws IOException {
        String text = flags.text("metrics-addr");
        if (text.isEmpty()) {
            return null;
        }
        ListenUrl url;
        try {
            url = ListenUrl.parse(text);
        } catch (IllegalArgumentException e) {
            throw new IOException("--metrics-addr: " + e.getMessage(), e);
        }
        if (url.isSecure() && parts.tls().forClients() == null) {
            throw new IOException(
                    "--metrics-addr=%s: needs http, or https and a certificate".formatted(text));
        }
        context.log().info("gRPC proxy listening for metrics", "address", text);
        return HttpListener.start(
                ListenAddresses.prepareAddress(url, parts.transport()),
                parts.transport(),
                url.isSecure() ? parts.tls().forClients() : null,
                pages,
                memory);
    }

    /**
     * Returns the servers that DNS lists. If there are none, returns those from {@code
     * --endpoints}.
     */
    private List<String> endpoints(ParsedFlags flags) throws ToolFailure {
        List<String> found =
                new ServerDiscovery(context)
                        .find(flags, flags.text("cacert")).stream()
                                .map(SrvEndpointFinder.Server::url)
                                .toList();
        return found.isEmpty() ? flags.texts("endpoints") : found;
    }

    private static EtcdClient client(
            ParsedFlags flags, List<String> endpoints, @Nullable TlsFiles tls, EventLoops loops)
            throws CallFailure {
        long pingNanos = flags.nanos("dial-keepalive-time");
        return EtcdClient.connectLoadBalanced(
                new ClientSettings(
                        endpoints,
                        DIAL_TIMEOUT_NANOS,
                        pingNanos > 0 ? pingNanos : Long.MAX_VALUE,
                        flags.nanos("dial-keepalive-timeout"),
                        flags.isOn("permit-without-stream"),
                        /* maxRequestBytes= */ 0, // UpstreamCallInterceptor limits the requests
                        GrpcProxyFlags.limit(flags, "max-recv-bytes", Integer.MAX_VALUE),
                        tls,
                        /* user= */ "",
                        /* password= */ "",
                        /* token= */ ""),
                loops,
                MemoryPlan.ofProcess().proxyStreamWindowBytes());
    }

    private static String ownAddress(ParsedFlags flags, HostPort listen) {
        String advertised = flags.text("advertise-client-url");
        return advertised.isEmpty() ? listen.text() : advertised;
    }

    /**
     * Returns the source of the member list that clients get. The list contains the proxies, so
     * that clients do not go to the members directly. Returns null if clients get the real list.
     */
    private static @Nullable Supplier<List<Member>> proxyListSupplier(
            ParsedFlags flags, @Nullable ProxyDirectory directory) {
        if (directory != null) {
            return directory::members;
        }
        List<Member> onlySelf = List.of(selfAsMember(flags));
        return flags.text("advertise-client-url").isEmpty() ? null : () -> onlySelf;
    }

    private static Member selfAsMember(ParsedFlags flags) {
        return Member.newBuilder()
                .setName(hostName())
                .addClientURLs(flags.text("advertise-client-url"))
                .build();
    }

    /**
     * Creates the directory of proxies, a set of keys in the cluster in which this proxy registers.
     * Returns null without {@code --resolver-prefix}.
     */
    private @Nullable ProxyDirectory directory(ParsedFlags flags, EtcdClient clusterClient)
            throws IOException {
        String prefix = flags.text("resolver-prefix");
        if (prefix.isEmpty()) {
            return null;
        }
        PlinthClient.Builder builder =
                PlinthClient.builder(
                                clusterClient.servers().stream()
                                        .map(Endpoint::text)
                                        .toArray(String[]::new))
                        .proxyVariables(System.getenv())
                        .checksHealth(false);
        long syncNanos = flags.nanos("endpoints-auto-sync-interval");
        if (syncNanos > 0) {
            builder.autoSync(Duration.ofNanos(syncNanos));
        }
        TlsFiles tls = clusterClient.settings().tls();
        if (tls != null) {
            builder.tls(
                    new TlsConfig(
                            tls.authorities(),
                            tls.certificate(),
                            tls.key(),
                            /* serverName= */ null,
                            tls.skipsVerification()));
        }
        PlinthClient directoryClient;
        try {
            directoryClient = builder.build();
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
        return new ProxyDirectory(
                directoryClient.namespace(Bytes.of(flags.text("namespace"))),
                prefix,
                selfAsMember(flags),
                Duration.ofSeconds(flags.number("resolver-ttl")),
                context.log());
    }

    private static String hostName() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException _) {
            return "";
        }
    }
}
