package dev.plinth.tools.keyspace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.NameServer;
import dev.plinth.server.kubernetes.ApiServer;
import dev.plinth.server.kubernetes.ControlPlaneMembers;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Five real API servers share three members with TLS. They choose their keyspaces by server name,
 * by certificate and by port. {@code -Dplinth.control.planes=2} starts fewer.
 */
@Timeout(1200)
class ControlPlanesIT {
    private static final int PLANES = Integer.getInteger("plinth.control.planes", 5);
    private static final String DOMAIN = ".db.example";
    private static final String MAPS = "/registry/configmaps/default/";
    private static final String EVENTS = "/registry/events/";
    private static final String LEASES = "/registry/leases/";
    private static final int ATTEMPTS_MAX = 10;
    private static final Duration LIMIT = Duration.ofMinutes(3);
    private static final long PAUSE_NANOS = 250_000_000L;

    /** These grow if an API server gets an error from its store, or has to fill a cache again. */
    private static final List<String> SIGNS =
            List.of("etcd_request_errors_total", "apiserver_watch_cache_initializations_total");

    private enum Way {
        SERVER_NAME,
        CERTIFICATE,
        PORT
    }

    private record Store(String name, List<String> urls, TestAuthority.Identity client) {}

    private record Plane(Store store, ApiServer api, ConfigMaps maps) {}

    @TempDir Path dir;
    private final List<AutoCloseable> started = new ArrayList<>();
    private final List<Plane> planes = new ArrayList<>();
    private NameServer names;
    private ControlPlaneMembers members;
    private Store main;
    private final List<Store> stores = new ArrayList<>();

    @AfterEach
    void stop() throws Exception {
        for (AutoCloseable part : started.reversed()) {
            part.close();
        }
    }

    @Test
    void controlPlanesOutliveAMemberAndOneGoesBackAlone() throws Exception {
        startPlanes();
        eventsAndLeasesAreApart(planes.getFirst(), stores.get(PLANES), stores.getLast());
        allOutliveALeader();
        eachCompactsItsOwnHistory();
        oneGoesBackAlone(planes.get(1));
        assertThat(keys(main, "")).as("the main store").isEmpty();
        ctl("keyspace status");
    }

    @BeforeEach
    void startMembers() throws IOException {
        // Skips the test before anything starts.
        var _ = Peers.fromConda("kube-apiserver");
        names = NameServer.start(dir);
        started.add(names);
        ClusterNode first = ClusterNode.plinth("m1", dir);
        ClusterNode second = first.neighbour("m2", dir);
        List<ClusterNode> nodes = List.of(first, second, second.neighbour("m3", dir));
        members = new ControlPlaneMembers(dir, nodes, "*" + DOMAIN, "--backup-url=" + backupUrl());
        started.add(members);
        main =
                new Store(
                        "main",
                        members.awaitReady().storage().urls(),
                        members.authority().issue("admin", "admin"));
    }

    private String backupUrl() {
        return "file://" + dir.resolve("backups");
    }

    private void startPlanes() {
        List<String> tenants = List.of("shop", "blog", "wiki", "mail", "chat").subList(0, PLANES);
        for (String name : tenants) {
            TestAuthority.Identity client = members.authority().issue(name, name + "-apiserver");
            stores.add(
                    create(name, Way.values()[stores.size() % Way.values().length], name, client));
        }
        Store shop = stores.getFirst();
        Store events = create("shop-events", Way.PORT, "shop", shop.client());
        Store leases = create("shop-leases", Way.PORT, "shop", shop.client());
        String overrides =
                "--etcd-servers-overrides=/events#%s,coordination.k8s.io/leases#%s"
                        .formatted(
                                String.join(";", events.urls()), String.join(";", leases.urls()));
        // One after the other, since an API server gives up if its start takes a minute.
        for (Store store : stores) {
            List<String> flags = new ArrayList<>(List.of("--etcd-compaction-interval=15s"));
            if (store.equals(shop)) {
                flags.add(overrides);
            }
            ApiServer.Storage storage =
                    new ApiServer.Storage(
                            store.urls(),
                            members.authority().certificate(),
                            store.client().certificate(),
                            store.client().key());
            ApiServer api =
                    new ApiServer(
                            names.runner(),
                            "127.0.0.1",
                            dir,
                            storage,
                            flags.toArray(String[]::new));
            started.add(api);
            planes.add(new Plane(store, api, new ConfigMaps(store.name(), api.awaitReady())));
        }
        stores.addAll(List.of(events, leases));
    }

    private Store create(String name, Way way, String tenant, TestAuthority.Identity client) {
        String command = "keyspace create %s --client-name %s-apiserver".formatted(name, tenant);
        List<ClusterNode> nodes = members.nodes();
        List<String> urls =
                switch (way) {
                    case SERVER_NAME -> {
                        String host = name + DOMAIN;
                        nodes.forEach(node -> names.host(host, node.host()));
                        ctl(command + " --server-name " + host);
                        yield List.of(
                                main.urls().getFirst().replace(nodes.getFirst().host(), host));
                    }
                    case CERTIFICATE -> {
                        ctl(command);
                        yield main.urls();
                    }
                    case PORT -> {
                        int port = LoopbackPorts.free();
                        ctl(command + " --port " + port);
                        yield nodes.stream()
                                .map(node -> "https://" + node.host() + ":" + port)
                                .toList();
                    }
                };
        return new Store(name, urls, client);
    }

    private void eventsAndLeasesAreApart(Plane shop, Store events, Store leases) {
        post(
                shop,
                "/api/v1/namespaces/default/events",
                ", \"involvedObject\": {\"namespace\": \"default\"}");
        post(shop, "/apis/coordination.k8s.io/v1/namespaces/default/leases", "");
        assertThat(keys(events, "/registry/"))
                .contains(EVENTS + "default/one")
                .allMatch(key -> key.startsWith(EVENTS));
        assertThat(keys(leases, "/registry/"))
                .contains(LEASES + "default/one")
                .allMatch(key -> key.startsWith(LEASES));
        assertThat(keys(shop.store(), "/registry/"))
                .contains("/registry/namespaces/default")
                .noneMatch(key -> key.startsWith(EVENTS) || key.startsWith(LEASES));
    }

    private static void post(Plane plane, String path, String fields) {
        var response =
                plane.api().send("POST", path, "{\"metadata\": {\"name\": \"one\"}" + fields + "}");
        assertThat(response.statusCode()).as(response.body()).isEqualTo(201);
    }

    private void allOutliveALeader() throws Exception {
        ClusterNode lost = members.leaderOf("shop");
        whileWriting(planes, ATTEMPTS_MAX, () -> lost.process().kill());
        planes.forEach(this::assertNothingIsLost);
        lost.startAgain().process().awaitReady();
        await("all keyspaces are healthy", () -> run("keyspace status").exitCode() == 0);
    }

    /** API servers that share a store also share the key by which they take turns to compact. */
    private void eachCompactsItsOwnHistory() {
        for (Store store : stores) {
            await(
                    store.name() + " is compacted",
                    () ->
                            etcdctl(store, "get", "any", "--rev=1")
                                    .stderr()
                                    .contains("has been compacted"));
            assertThat(keys(store, "compact_rev_key")).hasSize(1);
        }
        etcdctl(main, "get", "any", "--rev=1").succeeded();
    }

    private void oneGoesBackAlone(Plane blog) throws Exception {
        List<JsonElement> before = blog.maps().listed();
        assertThat(before).hasSameSizeAs(blog.maps().created());
        ctl("backup now --keyspace blog");
        Instant moment = Instant.now().truncatedTo(ChronoUnit.SECONDS).plusSeconds(1);
        await("the next second", () -> Instant.now().isAfter(moment));
        assertThat(blog.api().send("DELETE", ConfigMaps.PATH, "").statusCode()).isEqualTo(200);
        blog.maps().create(1);
        assertThat(blog.maps().listed()).hasSize(1);
        ctl("backup now --keyspace blog");

        List<Plane> others = planes.stream().filter(plane -> !plane.equals(blog)).toList();
        List<String> signs = signs(others);
        whileWriting(
                others,
                1,
                () -> {
                    ctl(
                            "keyspace restore blog --from %s --to-time %s --confirm blog"
                                    .formatted(backupUrl(), moment));
                    // Its API server keeps running, and must notice that its caches are wrong.
                    await("blog has its objects back", () -> blog.maps().listed().equals(before));
                });
        others.forEach(this::assertNothingIsLost);
        assertThat(signs(others)).isEqualTo(signs);
        blog.maps().create(ATTEMPTS_MAX);
        assertThat(blog.maps().listed()).hasSize(before.size() + 1).containsAll(before);
    }

    private static List<String> signs(List<Plane> planes) {
        return planes.stream()
                .flatMap(plane ->
                        SIGNS.stream()
                                .map(name ->
                                        plane.store().name()
                                                + " "
                                                + name
                                                + " "
                                                + plane.api().metric(name)))
                .toList();
    }

    /** Each plane creates objects before, during and after the event. */
    private static void whileWriting(List<Plane> planes, int attemptsMax, Runnable event)
            throws Exception {
        planes.forEach(plane -> plane.maps().create(1));
        AtomicBoolean isOver = new AtomicBoolean();
        List<Future<?>> writers = new ArrayList<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (Plane plane : planes) {
                writers.add(
                        threads.submit(() -> {
                            for (int left = 5; left > 0; left -= isOver.get() ? 1 : 0) {
                                plane.maps().create(attemptsMax);
                                LockSupport.parkNanos(PAUSE_NANOS);
                            }
                        }));
            }
            try {
                event.run();
            } finally {
                isOver.set(true);
            }
        }
        for (Future<?> writer : writers) {
            writer.get();
        }
    }

    /** The first watch has told of each object once, and the keyspace has these and no others. */
    private void assertNothingIsLost(Plane plane) {
        ConfigMaps maps = plane.maps();
        List<String> created = maps.created();
        await(
                "the watch of " + plane.store().name(),
                () ->
                        maps.watched().size() >= created.size()
                                || !created.containsAll(maps.watched()));
        assertThat(maps.watched()).isEqualTo(created);
        assertThat(keys(plane.store(), MAPS))
                .containsExactlyInAnyOrderElementsOf(
                        created.stream().map(name -> MAPS + name).toList());
    }

    private List<String> keys(Store store, String prefix) {
        return etcdctl(store, "get", "--prefix", "--keys-only", prefix)
                .succeeded()
                .stdout()
                .lines()
                .filter(line -> !line.isEmpty())
                .toList();
    }

    private CommandRun etcdctl(Store store, String... words) {
        List<String> program = new ArrayList<>(names.runner());
        program.add(Peers.etcdctl().toString());
        return call(program, store, words);
    }

    private void ctl(String line) {
        run(line).succeeded();
    }

    private CommandRun run(String line) {
        return call(List.of(Launcher.program().toString(), "ctl"), main, line.split(" "));
    }

    private CommandRun call(List<String> program, Store store, String... words) {
        List<String> command = new ArrayList<>(program);
        command.addAll(List.of(words));
        return CommandRun.of(
                command,
                Map.of(
                        "ETCDCTL_ENDPOINTS", String.join(",", store.urls()),
                        "ETCDCTL_CACERT", members.authority().certificate().toString(),
                        "ETCDCTL_CERT", store.client().certificate().toString(),
                        "ETCDCTL_KEY", store.client().key().toString(),
                        "ETCDCTL_DIAL_TIMEOUT", "20s",
                        "ETCDCTL_COMMAND_TIMEOUT", "30s"),
                "");
    }

    private static void await(String what, BooleanSupplier condition) {
        Instant limit = Instant.now().plus(LIMIT);
        while (!condition.getAsBoolean()) {
            assertThat(Instant.now()).as(what).isBefore(limit);
            LockSupport.parkNanos(PAUSE_NANOS);
        }
    }
}
