package dev.plinth.keyspaces.routing;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.util.JsonFormat;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.keyspaces.metrics.KeyspacePages;
import dev.plinth.keyspaces.routing.ClientPath.Page;
import dev.plinth.keyspaces.routing.ClientPath.Protocol;
import dev.plinth.keyspaces.routing.EveryCall.Outcome;
import dev.plinth.keyspaces.routing.EveryCall.Rpc;
import dev.plinth.server.clients.gateway.GatewayRoutes;
import dev.plinth.server.clients.status.HttpRoute;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The root of the keyspace "shop" makes every call, by every way in. The calls come from the
 * descriptors and the routing tables, so a new one is covered without a change here.
 */
@Timeout(value = 5, unit = TimeUnit.MINUTES)
class KeyspaceIsolationIT {
    private static final String RANGE = KVGrpc.getRangeMethod().getFullMethodName();

    /** What only the operator may call. */
    private static final String OPERATORS =
            "plinth.Keyspaces/.*|.*/(Member(Add|Remove|Update|Promote)|Downgrade|Autopilot.*|Backup.*)";

    @TempDir Path dir;
    private final int port = LoopbackPorts.free();
    private final int plainPort = LoopbackPorts.free();
    private final int httpPort = LoopbackPorts.free();
    private final int metricsPort = LoopbackPorts.free();
    private final int shopPort = LoopbackPorts.free();
    private final int vaultPort = LoopbackPorts.free();
    private final int commonsPort = LoopbackPorts.free();
    private final List<AutoCloseable> opened = new ArrayList<>();

    /** No response may contain one of these. The secrets are added. */
    private final List<String> forbidden =
            new ArrayList<>(
                    List.of(
                            "vault",
                            "commons",
                            "plinth_keyspace_",
                            "process_open_fds",
                            "jvm_",
                            "cmdline"));

    private TestAuthority authority;
    private TestStore shop;
    private List<TestStore> others;
    private EveryCall calls;

    @BeforeEach
    void start() throws Exception {
        authority = new TestAuthority(dir, "one");
        var own = authority.issue("server", "server", "127.0.0.1", "*.db.test");
        Path key = Files.writeString(dir.resolve("jwt"), "one key signs the tokens of all stores");
        opened.add(
                ServerProcess.plinth(
                        dir.resolve("data"),
                        "--listen-client-urls=https://127.0.0.1:"
                                + port
                                + ",http://127.0.0.1:"
                                + plainPort,
                        "--listen-client-http-urls=https://127.0.0.1:" + httpPort,
                        "--listen-metrics-urls=https://127.0.0.1:" + metricsPort,
                        "--cert-file=" + own.certificate(),
                        "--key-file=" + own.key(),
                        "--trusted-ca-file=" + authority.certificate(),
                        "--auth-token=jwt,sign-method=HS256,priv-key=" + key,
                        "--bcrypt-cost=4",
                        "--enable-pprof",
                        "--enable-console"));
        ctl("update", "main", "--client-name=operator");
        ctl("create", "shop", "--port=" + shopPort, "--server-name=a.db.test", "--client-name=a");
        ctl("create", "vault", "--port=" + vaultPort, "--server-name=b.db.test", "--client-name=b");
        ctl("create", "commons", "--port=" + commonsPort, "--server-name=c.db.test");
        shop = new TestStore("shop", way(shopPort, "", "a"));
        others =
                List.of(
                        new TestStore("main", way(port, "", "operator")),
                        new TestStore("vault", way(vaultPort, "", "b")),
                        new TestStore("commons", way(commonsPort, "", "anybody")));
        shop.fill();
        for (TestStore other : others) {
            other.fill();
            forbidden.addAll(other.traces());
        }
        calls =
                new EveryCall(
                        way(httpPort, "", "operator").get("/metrics").text(),
                        others.getFirst().members().getFirst().getID(),
                        "{\"millis\":100,\"name\":\"vault\",\"keyspace\":\"vault\"}");
    }

    @AfterEach
    void stop() throws Exception {
        for (AutoCloseable each : opened.reversed()) {
            each.close();
        }
    }

    private void ctl(String... words) {
        var as = authority.issue("operator", "operator");
        List<String> command =
                new ArrayList<>(
                        List.of(
                                Launcher.program().toString(),
                                "ctl",
                                "--endpoints=https://127.0.0.1:" + port,
                                "--cacert=" + authority.certificate(),
                                "--cert=" + as.certificate(),
                                "--key=" + as.key(),
                                "--command-timeout=60s",
                                "keyspace"));
        command.addAll(List.of(words));
        CommandRun.of(command, Map.of(), "").succeeded();
    }

    private ClientPath way(int to, String serverName, String client) throws Exception {
        var as = client.isEmpty() ? null : authority.issue(client, client, "127.0.0.1");
        ClientPath way = new ClientPath(to, serverName, authority, as);
        opened.add(way);
        return way;
    }

    @Test
    void tenantReadsAndChangesNothingOfOthers() throws Exception {
        List<List<Object>> before = others.stream().map(TestStore::state).toList();
        var members = shop.members();
        assertThat(calls.all().keySet())
                .hasSizeGreaterThan(55)
                .anyMatch(name -> name.startsWith("plinth.Keyspaces/"));

        for (ClientPath way :
                List.of(shop.way(), way(port, "a.db.test", "a"), way(port, "", "a"))) {
            callAll(way, true);
        }
        for (ClientPath way :
                List.of(shop.way(), way(httpPort, "a.db.test", "a"), way(httpPort, "", "a"))) {
            requestAll(way, true);
        }
        callAll(way(plainPort, "", ""), false);
        for (String name : List.of("b.db.test", "c.db.test", "unknown.db.test")) {
            callAll(way(port, name, "a"), false);
            requestAll(way(httpPort, name, "a"), false);
        }
        for (int other : List.of(vaultPort, commonsPort)) {
            callAll(way(other, "a.db.test", "a"), false);
            requestAll(way(other, "a.db.test", "a"), false);
        }
        requestAll(way(metricsPort, "", "a"), false);

        for (TestStore other : others) {
            assertThat(range(other, shop.token()).code())
                    .as("the tenant's token in %s", other.name())
                    .isEqualTo(Status.Code.UNAUTHENTICATED);
            assertThat(range(other, other.token()).text()).contains(other.traces().getFirst());
        }
        assertThat(others.stream().map(TestStore::state).toList()).isEqualTo(before);
        assertThat(shop.members()).isEqualTo(members);
    }

    private Outcome range(TestStore store, String token) throws Exception {
        return EveryCall.call(store.way().grpc(), rpc(RANGE), token);
    }

    private Rpc rpc(String name) {
        return Objects.requireNonNull(calls.all().get(name), name);
    }

    private void callAll(ClientPath way, boolean isOwn) throws Exception {
        String token = shop.token();
        for (Rpc rpc : calls.all().values()) {
            Outcome outcome = EveryCall.call(way.grpc(), rpc, isOwn ? shop.token() : token);
            if (!isOwn && outcome.code() == Status.Code.UNAVAILABLE) {
                // A refused connection stays open only for some seconds.
                outcome = EveryCall.call(way.grpc(), rpc, token);
            }
            String what = rpc.name() + " by " + way;
            assertThat(outcome.text()).as(what).doesNotContain(forbidden);
            if (isOwn) {
                shop.recoverFrom(rpc.name());
            }
            if (isOwn && rpc.name().equals(RANGE)) {
                assertThat(outcome.text()).as(what).contains(shop.traces().getFirst());
            } else if ((!isOwn && !rpc.name().endsWith("Health/Check"))
                    || rpc.name().matches(OPERATORS)) {
                assertThat(outcome.code())
                        .as("%s: %s", what, outcome.text())
                        .isIn(Status.Code.PERMISSION_DENIED, Status.Code.UNIMPLEMENTED);
            }
        }
    }

    private void requestAll(ClientPath way, boolean isOwn) throws Exception {
        String token = shop.token();
        for (Protocol protocol : Protocol.values()) {
            for (var route : GatewayRoutes.paths().entrySet()) {
                Rpc rpc = rpc(route.getValue().getFullMethodName());
                // Each web socket costs a handshake, and a refusal does not depend on the path.
                if (protocol == Protocol.WEB_SOCKET && !isOwn && !rpc.isEndless()) {
                    continue;
                }
                Map<String, String> headers =
                        Map.of(
                                "Authorization",
                                isOwn ? shop.token() : token,
                                "Grpc-Timeout",
                                rpc.millis() + "m");
                String body =
                        JsonFormat.printer().omittingInsignificantWhitespace().print(rpc.request());
                Page page = send(way, isOwn, protocol, route.getKey(), body, headers);
                if (isOwn) {
                    shop.recoverFrom(rpc.name());
                    if (rpc.name().equals(RANGE)) {
                        assertThat(page.text()).contains(shop.traces().getLast());
                    } else if (rpc.name().matches(OPERATORS)) {
                        assertThat(page.text()).contains("not available in a keyspace");
                    }
                }
            }
        }
        for (Protocol protocol : List.of(Protocol.HTTP_1, Protocol.HTTP_2)) {
            for (HttpRoute route : HttpRoute.values()) {
                for (String pattern : route.route().paths()) {
                    requestPath(way, isOwn, protocol, pattern.replace("*", "serializable_read"));
                }
            }
        }
    }

    private void requestPath(ClientPath way, boolean isOwn, Protocol protocol, String path)
            throws Exception {
        for (String whole : List.of(path + "?verbose", KeyspacePages.PREFIX + "vault" + path)) {
            for (String body : new String[] {null, "{}"}) {
                Page page = send(way, isOwn, protocol, whole, body, Map.of());
                if (whole.matches("/(debug|keyspaces)/.*")) {
                    assertThat(page.status()).as("%s by %s", whole, way).isIn(403, 404);
                }
            }
        }
    }

    private Page send(
            ClientPath way,
            boolean isOwn,
            Protocol protocol,
            String path,
            @Nullable String body,
            Map<String, String> headers)
            throws Exception {
        Page page;
        try {
            page = way.send(protocol, path, body, headers);
        } catch (IOException e) {
            if (isOwn) {
                throw e;
            }
            // A refused connection stays open only for some seconds.
            page = way.send(protocol, path, body, headers);
        }
        String what = path + " in " + protocol + " by " + way;
        assertThat(page.text()).as(what).doesNotContain(forbidden);
        if (!isOwn) {
            assertThat(page.status()).as(what).isEqualTo(403);
        }
        return page;
    }
}
