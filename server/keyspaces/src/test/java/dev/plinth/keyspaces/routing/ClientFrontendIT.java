package dev.plinth.keyspaces.routing;

import static dev.plinth.keyspaces.catalog.Keyspace.State.ACTIVE;
import static dev.plinth.keyspaces.catalog.Keyspace.State.CREATING;
import static dev.plinth.keyspaces.catalog.Keyspace.State.DELETED;
import static dev.plinth.keyspaces.routing.FakeKeyspaces.address;
import static dev.plinth.keyspaces.routing.FakeKeyspaces.keyspace;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.AuthEnableRequest;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.MemberRemoveRequest;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.metrics.KeyspaceMetrics;
import dev.plinth.keyspaces.routing.ClientPath.Page;
import dev.plinth.keyspaces.routing.ClientPath.Protocol;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.TlsContexts;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import io.grpc.CallOptions;
import io.grpc.ConnectivityState;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.stub.ClientCalls;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Real sockets and TLS. A second member stands in for the replica of the keyspace "shop". */
@Timeout(120)
class ClientFrontendIT {
    private static final String STATUS = "/v3/maintenance/status";
    private static final Address MAIN = address(0, "", "operator");
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    @TempDir Path dir;
    private final int port = LoopbackPorts.free();
    private final int plainPort = LoopbackPorts.free();
    private final int httpPort = LoopbackPorts.free();
    private final int metricsPort = LoopbackPorts.free();
    private final int ownPort = LoopbackPorts.free();
    private final FakeKeyspaces keyspaces = new FakeKeyspaces();
    private final ByteArrayOutputStream log = new ByteArrayOutputStream();
    private final List<AutoCloseable> opened = new ArrayList<>();
    private TestAuthority authority;
    private CapturedMember main;
    private CapturedMember shop;

    @BeforeEach
    void start() throws Exception {
        authority = new TestAuthority(dir, "one");
        var own = authority.issue("server", "server", "127.0.0.1", "*.db.test");
        main =
                CapturedMember.start(
                        dir.resolve("main"),
                        log,
                        "--listen-client-urls=https://127.0.0.1:"
                                + port
                                + ",http://127.0.0.1:"
                                + plainPort,
                        "--listen-client-http-urls=https://127.0.0.1:"
                                + httpPort
                                + ",unix://"
                                + dir.resolve("s"),
                        "--listen-metrics-urls=https://127.0.0.1:" + metricsPort,
                        "--cert-file=" + own.certificate(),
                        "--key-file=" + own.key(),
                        "--trusted-ca-file=" + authority.certificate(),
                        "--enable-pprof",
                        "--enable-console");
        opened.add(main);
        shop = CapturedMember.start(dir.resolve("shop"), OutputStream.nullOutputStream());
        opened.add(shop);
        keyspaces.running.put(1L, FakeKeyspaces.replica(1, shop.running()));
    }

    @AfterEach
    void stop() throws Exception {
        for (AutoCloseable each : opened.reversed()) {
            each.close();
        }
    }

    private Keyspace shop(Keyspace.State state) {
        return keyspace("shop", 1, state, address(ownPort, "shop.db.test", "shop"));
    }

    private ClientFrontend open(Keyspace... all) {
        keyspaces.set(MAIN, all);
        ClientFrontend frontend = ClientFrontend.open(main.running(), main.clients(), keyspaces);
        opened.add(frontend);
        frontend.requestReview().toCompletableFuture().join();
        return frontend;
    }

    private ClientPath way(int to, String serverName, String client) throws Exception {
        var as = client.isEmpty() ? null : authority.issue(client, client, "127.0.0.1");
        ClientPath way = new ClientPath(to, serverName, authority, as);
        opened.add(way);
        return way;
    }

    private static long clusterId(ClientPath way) {
        return MaintenanceGrpc.newBlockingStub(way.grpc())
                .status(StatusRequest.getDefaultInstance())
                .getHeader()
                .getClusterId();
    }

    private static void assertPagesOf(CapturedMember store, ClientPath way) throws Exception {
        for (Protocol protocol : Protocol.values()) {
            assertThat(way.send(protocol, STATUS, "{}", Map.of()).text())
                    .as("%s by %s", way, protocol)
                    .contains(Long.toUnsignedString(store.clusterId()));
        }
    }

    private static void awaitCut(ClientPath way) throws Exception {
        CompletableFuture<Void> cut = new CompletableFuture<>();
        way.grpc().notifyWhenStateChanged(ConnectivityState.READY, () -> cut.complete(null));
        cut.get(30, TimeUnit.SECONDS);
    }

    @Test
    void clientsAreKeptOffThePeersLoopOnlyOnceThereIsAKeyspace() {
        List<String> calls = new CopyOnWriteArrayList<>();
        ClientPorts clients =
                (ClientPorts)
                        Proxy.newProxyInstance(
                                getClass().getClassLoader(),
                                new Class<?>[] {ClientPorts.class},
                                (_, method, arguments) -> {
                                    calls.add(method.getName());
                                    return method.invoke(main.clients(), arguments);
                                });
        keyspaces.set(Address.NONE);
        ClientFrontend frontend = ClientFrontend.open(main.running(), clients, keyspaces);
        opened.add(frontend);
        frontend.requestReview().toCompletableFuture().join();
        assertThat(calls).doesNotContain("limitClientsOnPeerLoop");

        keyspaces.set(MAIN, shop(ACTIVE));
        frontend.requestReview().toCompletableFuture().join();
        assertThat(calls).containsSubsequence("limitClientsOnPeerLoop", "listen");
    }

    @Test
    void connectionToAClosingReplicaIsCutQuietly() throws Exception {
        open(shop(ACTIVE));
        opened.remove(shop);
        shop.close();
        ClientPath own = way(ownPort, "", "shop");
        assertThatThrownBy(() -> clusterId(own)).hasMessageContaining("UNAVAILABLE");
        assertThat(log.toString(UTF_8)).doesNotContain("cannot serve a client");
    }

    @Test
    void everyProtocolFindsItsStoreAndNothingElse() throws Exception {
        open(shop(ACTIVE));
        ClientPath own = way(ownPort, "", "shop");
        assertThat(clusterId(own)).isEqualTo(shop.clusterId());
        assertPagesOf(shop, own);
        for (String name : List.of("", "Shop.db.test", "m2.db.test")) {
            assertThat(clusterId(way(port, name, "shop"))).isEqualTo(shop.clusterId());
            assertPagesOf(shop, way(httpPort, name, "shop"));
        }
        assertThat(clusterId(way(port, "m2.db.test", "operator"))).isEqualTo(main.clusterId());
        assertPagesOf(main, way(httpPort, "", "operator"));

        for (String name : List.of("shop.db.test", "typo.db.test")) {
            assertThatThrownBy(() -> clusterId(way(port, name, "operator")))
                    .hasMessage(
                            "PERMISSION_DENIED: etcdserver: plinth: no keyspace here accepts a connection with server name \"%s\" and client certificate \"operator\"",
                            name);
            for (Protocol protocol : Protocol.values()) {
                assertThat(
                                way(httpPort, name, "operator")
                                        .send(protocol, STATUS, "{}", Map.of())
                                        .status())
                        .isEqualTo(403);
            }
        }
        assertThat(log.toString(UTF_8)).contains("unknown-name", "not-entitled", "typo.db.test");

        assertThat(own.get("/console").status()).isEqualTo(200);
        for (String path : List.of("/debug/vars", "/debug/threads", "/keyspaces/shop/metrics")) {
            assertThat(own.get(path).status()).as(path).isEqualTo(404);
        }
        assertThatThrownBy(() ->
                        ClusterGrpc.newBlockingStub(own.grpc())
                                .memberRemove(MemberRemoveRequest.getDefaultInstance()))
                .hasMessageContaining("MemberRemove is not available in a keyspace");
        assertThat(own.send(Protocol.HTTP_1, "/v3/maintenance/downgrade", "{}", Map.of()).text())
                .contains("Downgrade is not available in a keyspace");
    }

    @Test
    void probesAndUnixSocketsNeedNoName() throws Exception {
        open(shop(ACTIVE));
        ClientPath probe = way(httpPort, "", "kubelet");
        assertThat(probe.get("/readyz")).isEqualTo(new Page(200, "ok\n"));
        ClientPath plain = way(plainPort, "", "");
        var _ =
                HealthGrpc.newBlockingStub(plain.grpc())
                        .check(HealthCheckRequest.getDefaultInstance());
        assertThat(log.toString(UTF_8)).doesNotContain("refused a client");
        assertThat(probe.get("/metrics").status()).isEqualTo(403);
        assertThatThrownBy(() -> clusterId(plain))
                .hasMessageContaining("no client certificate with a common name");
        try (SocketChannel socket =
                SocketChannel.open(UnixDomainSocketAddress.of(dir.resolve("s")))) {
            socket.write(ByteBuffer.wrap(statusRequest()));
            assertThat(new String(Channels.newInputStream(socket).readAllBytes(), UTF_8))
                    .contains(Long.toUnsignedString(main.clusterId()));
        }
    }

    private static byte[] statusRequest() {
        return ("POST "
                        + STATUS
                        + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}")
                .getBytes(UTF_8);
    }

    @Test
    void resumedSessionKeepsItsNames() throws Exception {
        open(keyspace("shop", 1, ACTIVE, address(0, "shop.db.test", "shop operator")));
        SSLContext context = TlsContexts.of(authority, authority.issue("operator", "operator"));
        List<Long> sessions = new ArrayList<>();
        for (int round = 0; round < 2; round++) {
            try (SSLSocket socket =
                    (SSLSocket) context.getSocketFactory().createSocket(LOOPBACK, httpPort)) {
                SSLParameters parameters = socket.getSSLParameters();
                parameters.setServerNames(List.of(new SNIHostName("shop.db.test")));
                socket.setSSLParameters(parameters);
                socket.getOutputStream().write(statusRequest());
                assertThat(new String(socket.getInputStream().readAllBytes(), UTF_8))
                        .contains(Long.toUnsignedString(shop.clusterId()));
                sessions.add(socket.getSession().getCreationTime());
            }
        }
        assertThat(sessions.getLast()).as("resumed").isEqualTo(sessions.getFirst());
    }

    /** A browser or a proxy may use one connection for all names that a certificate covers. */
    @Test
    void requestForAnotherStoresNameIsMisdirected() throws Exception {
        ClientPath early = way(port, "m2.db.test", "operator");
        assertThat(clusterId(early)).isEqualTo(main.clusterId());
        open(keyspace("shop", 1, ACTIVE, address(ownPort, "shop.db.test", "")));
        assertThatThrownBy(() -> clusterId(early, "shop.db.test:2379"))
                .hasMessageContaining("another server name");
        assertThat(clusterId(early, "m1.db.test")).isEqualTo(main.clusterId());

        // Clients may dial one name, and tell TLS another.
        for (String host : List.of("Shop.db.test:1", "m2.db.test", "balancer.test", "[::1]:1")) {
            assertThat(clusterId(way(port, "shop.db.test", "operator"), host))
                    .isEqualTo(shop.clusterId());
        }
        assertThat(clusterId(way(ownPort, "", "operator"), "shop.db.test"))
                .isEqualTo(shop.clusterId());
        ClientPath browser = way(httpPort, "shop.db.test", "operator");
        Map<String, String> headers = Map.of("Sec-Fetch-Site", "none");
        assertThat(browser.send(Protocol.HTTP_2, STATUS, "{}", headers).status()).isEqualTo(421);

        try (Socket proxy =
                TlsContexts.of(authority, authority.issue("operator", "operator"))
                        .getSocketFactory()
                        .createSocket(LOOPBACK, httpPort)) {
            String request = new String(statusRequest(), UTF_8);
            proxy.getOutputStream()
                    .write(request.replace("localhost", "shop.db.test").getBytes(UTF_8));
            assertThat(new String(proxy.getInputStream().readAllBytes(), UTF_8))
                    .startsWith("HTTP/1.1 421");
        }
    }

    private static long clusterId(ClientPath way, String host) {
        return ClientCalls.blockingUnaryCall(
                        way.grpc(),
                        MaintenanceGrpc.getStatusMethod(),
                        CallOptions.DEFAULT.withAuthority(host),
                        StatusRequest.getDefaultInstance())
                .getHeader()
                .getClusterId();
    }

    @Test
    void mainStoreThatOnlyAPasswordProtectsNamesNoKeyspaceInItsMetrics() throws Exception {
        open(keyspace("shop", 1, ACTIVE, address(ownPort, "", "")));
        ClientPath tenant = way(plainPort, "", "");
        AuthGrpc.AuthBlockingStub auth = AuthGrpc.newBlockingStub(tenant.grpc());
        auth.userAdd(AuthUserAddRequest.newBuilder().setName("root").setPassword("a").build());
        auth.userGrantRole(
                AuthUserGrantRoleRequest.newBuilder().setUser("root").setRole("root").build());
        assertThat(way(httpPort, "", "shop").get("/metrics").text()).contains("\"shop\"");
        auth.authEnable(AuthEnableRequest.getDefaultInstance());
        assertThat(way(httpPort, "", "shop").get("/metrics").text())
                .contains(
                        "etcd_server_has_leader 1\n", "plinth_keyspace_states{state=\"active\"} 1")
                .doesNotContain("\"shop\"");
        assertThat(way(metricsPort, "", "operator").get("/metrics").text()).contains("\"shop\"");

        keyspaces.set(MAIN, shop(ACTIVE));
        assertThat(way(httpPort, "", "operator").get("/metrics").text()).contains("\"shop\"");
    }

    @Test
    void connectionsFollowTheCatalog() throws Exception {
        ClientPath early = way(port, "shop.db.test", "shop");
        ClientPath operator = way(port, "", "operator");
        assertThat(List.of(clusterId(early), clusterId(operator))).containsOnly(main.clusterId());
        assertThat(ClientFrontend.mainClients(main.clients())).hasSize(2);
        assertThat(
                        ClientFrontend.clientsLockedOutBy(
                                main.running(),
                                main.clients(),
                                keyspaces,
                                new Catalog(List.of(shop(ACTIVE)), MAIN, Set.of())))
                .containsExactly(new ClientInfo(0, "shop.db.test", "shop", false));

        ClientFrontend frontend = open(shop(CREATING));
        awaitCut(early);
        assertThatThrownBy(() -> clusterId(early)).hasMessageContaining("still being created");
        try (Socket waiting =
                TlsContexts.of(authority, authority.issue("shop", "shop"))
                        .getSocketFactory()
                        .createSocket(LOOPBACK, ownPort)) {
            waiting.getOutputStream().write(statusRequest());
            keyspaces.set(MAIN, shop(ACTIVE));
            assertThat(new String(waiting.getInputStream().readAllBytes(), UTF_8))
                    .contains(Long.toUnsignedString(shop.clusterId()));
        }
        awaitCut(early);
        assertThat(clusterId(early)).isEqualTo(shop.clusterId());

        keyspaces.troubles.put(1L, "damaged");
        keyspaces.running.clear();
        keyspaces.changed();
        awaitCut(early);
        assertThatThrownBy(() -> clusterId(early)).hasMessageStartingWith("UNAVAILABLE");
        assertThat(way(ownPort, "", "shop").get("/readyz").status()).isEqualTo(503);
        assertThat(way(metricsPort, "", "operator").get("/readyz").status()).isEqualTo(200);

        keyspaces.set(MAIN, shop(DELETED));
        frontend.requestReview().toCompletableFuture().join();
        assertThatThrownBy(() -> clusterId(way(port, "", "shop")))
                .hasMessage("UNAVAILABLE: etcdserver: plinth: this keyspace has been deleted");
        assertThatThrownBy(() -> new Socket(LOOPBACK, ownPort).close())
                .hasMessageContaining("refused");
        assertThat(operator.grpc().getState(false)).isEqualTo(ConnectivityState.READY);
    }

    @Test
    void metricsAreBoundedAndOnlyForTheOperator() throws Exception {
        List<Keyspace> all = new ArrayList<>(List.of(shop(ACTIVE)));
        IntStream.range(1000, 1200)
                .forEach(id -> {
                    all.add(keyspace("k" + id, id, ACTIVE, Address.NONE));
                    keyspaces.running.put((long) id, FakeKeyspaces.replica(id, shop.running()));
                });
        ClientPath operator = way(metricsPort, "", "operator");
        String text;
        try (ServerSocket taken = new ServerSocket(0, 1, LOOPBACK)) {
            all.add(keyspace("zoo", 2, ACTIVE, address(taken.getLocalPort(), "", "")));
            all.add(keyspace("clash", 3, ACTIVE, address(metricsPort, "", "")));
            ClientFrontend frontend = open(all.toArray(Keyspace[]::new));
            assertThat(frontend.whyPortIsNotOpen(taken.getLocalPort()))
                    .contains("address already in use");
            assertThat(frontend.whyPortIsNotOpen(metricsPort)).contains("the member itself");
            text = operator.get("/metrics").text();
        }
        assertThat(text)
                .contains(
                        "plinth_keyspace_states{state=\"active\"} 203\n",
                        "plinth_keyspace_replicas{condition=\"serving\"} 201\n",
                        "plinth_keyspace_replicas{condition=\"down\"} 2\n",
                        "plinth_keyspace_replicas{condition=\"port-closed\"} 2\n",
                        "plinth_keyspace_up{keyspace=\"zoo\"} 0\n",
                        "plinth_keyspace_refusing{keyspace=\"zoo\",reason=\"port-closed\"} 1\n",
                        "plinth_keyspace_refusing{keyspace=\"zoo\",reason=\"not-running\"} 1\n",
                        "plinth_keyspace_has_leader{keyspace=\"k1000\"} 1\n");
        assertThat(text.lines().filter(line -> line.startsWith("plinth_keyspace_up{")))
                .hasSize(KeyspaceMetrics.SHOWN_MAX);
        assertAlertsFindTheirSeries(text);

        assertThat(operator.get("/keyspaces/shop/metrics").text())
                .contains("etcd_server_has_leader 1", "grpc_server_started_total")
                .doesNotContain("plinth_keyspace_");
        assertThat(operator.get("/keyspaces/shop/readyz?verbose").text())
                .contains("[+]non_learner");
        assertThat(operator.get("/keyspaces/zoo/metrics").status()).isEqualTo(503);
        assertThat(operator.get("/keyspaces/zoo/health").text()).contains("is not open");
        assertThat(operator.get("/readyz?verbose").text())
                .contains("[+]keyspaces excluded")
                .endsWith("ok\n");
        assertThat(operator.get("/readyz/keyspaces").text()).contains("2 of 203 refuse calls");
        assertThat(operator.get("/keyspaces/none/metrics").status()).isEqualTo(404);
        assertThat(way(metricsPort, "", "shop").get("/metrics").status()).isEqualTo(403);
    }

    /** A rule with a wrong name or label would never fire. This member has no backup. */
    private static void assertAlertsFindTheirSeries(String metrics) throws Exception {
        String rules =
                Files.readString(Launcher.ofProject().resolveSibling("docs/monitoring/alerts.yml"));
        assertThat(
                        Pattern.compile(
                                        "(plinth_keyspace_(?!backup_)\\w+\\{)job=\"plinth\"(?:, (\\w+=\"[^\"]+\"))?")
                                .matcher(rules)
                                .results()
                                .map(asked ->
                                        asked.group(1)
                                                + (asked.group(2) == null ? "" : asked.group(2))))
                .hasSizeGreaterThan(5)
                .allSatisfy(series -> assertThat(metrics).contains("\n" + series));
    }
}
