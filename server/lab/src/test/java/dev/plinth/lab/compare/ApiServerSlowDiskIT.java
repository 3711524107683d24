package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.conditions.LoopbackCertificate;
import dev.plinth.lab.slowdisk.SickMember;
import dev.plinth.lab.torture.cluster.Eventually;
import dev.plinth.lab.torture.cluster.FreezableDisk;
import dev.plinth.server.kubernetes.ApiServer;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * A real API server knows only one member of three, as after kubeadm's setup. That member's disk
 * stutters and pauses, while a client and a real controller manager use the API server.
 */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class ApiServerSlowDiskIT {
    private static final String MAPS = "/api/v1/namespaces/default/configmaps";
    private static final String LEASE =
            "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager";
    private static final String LISTS = "apiserver_watch_cache_initializations_total";
    private static final Duration FAULT_TIME = Duration.ofSeconds(10);

    /** Well below the pause. With the defaults, a request would just wait until the pause ends. */
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    private static final long PACE_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    @TempDir Path dir;

    private int objectCount;

    @Test
    void noRequestFailsNoCacheListsAgainAndTheControllerKeepsItsLeadership() throws Exception {
        // Skips the test before anything starts.
        List.of("kube-apiserver", "kube-controller-manager").forEach(Peers::fromConda);
        try {
            new FreezableDisk(dir.resolve("trial")).close();
        } catch (IOException e) {
            abort(e.getMessage());
        }
        try (PeerCluster cluster = startMembers();
                ApiServer api = above(new SickMember(cluster))) {
            Process controller = startController(api.awaitReady());
            try {
                check(new SickMember(cluster), api, controller);
            } finally {
                controller.destroyForcibly().onExit().join();
            }
        }
    }

    private void check(SickMember sick, ApiServer api, Process controller) throws Exception {
        assertThat(
                        Eventually.awaitNoProblem(() ->
                                api.send("GET", LEASE, "").statusCode() == 200
                                        ? null
                                        : "no controller leads"))
                .isNull();
        String acquired = leaseField(api, "acquireTime");
        Iterator<String> watch = api.lines(MAPS + "?watch=1&labelSelector=test").iterator();
        double lists = api.metric(LISTS);
        for (SickMember.Role role : SickMember.Role.values()) {
            for (boolean stutters : List.of(true, false)) {
                String what = role + (stutters ? " stutters" : " pauses");
                sick.takeRole(role);
                String renewed = leaseField(api, "renewTime");
                List<String> errors = serverErrors(api);
                AtomicBoolean isOver = new AtomicBoolean();
                CompletableFuture<Void> client =
                        CompletableFuture.runAsync(
                                () -> use(api, watch, isOver, what), Thread::startVirtualThread);
                try {
                    if (stutters) {
                        sick.stutter(FAULT_TIME);
                    } else {
                        sick.pause(FAULT_TIME);
                    }
                } finally {
                    isOver.set(true);
                }
                assertThat(client).as(what).succeedsWithin(Eventually.TIMEOUT);

                assertThat(serverErrors(api)).as(what).isEqualTo(errors);
                assertThat(api.metric(LISTS)).as(what + ": lists").isPositive().isEqualTo(lists);
                // A controller manager exits when it loses its leadership.
                assertThat(controller.isAlive())
                        .as("%s: %s", what, Files.readString(controllerLog()))
                        .isTrue();
                assertThat(leaseField(api, "acquireTime")).as(what).isEqualTo(acquired);
                assertThat(leaseField(api, "renewTime")).as(what).isGreaterThan(renewed);
            }
        }
        assertThat(api.log().lines()).noneMatch(line -> line.contains("watch chan error"));
    }

    /** Creates objects, and reads each one back: directly, in a list, and from the watch. */
    private void use(ApiServer api, Iterator<String> watch, AtomicBoolean isOver, String what) {
        String timeout = "?timeout=" + TIMEOUT.toSeconds() + "s";
        do {
            String name = "o" + objectCount++;
            String map =
                    """
                    {"metadata": {"name": "%s", "labels": {"test": "yes"}}, "data": {"text": "%s"}}
                    """
                            .formatted(name, "x".repeat(4096));
            HttpResponse<String> response = api.send("POST", MAPS + timeout, map);
            assertThat(response.statusCode()).as("%s: %s", what, response.body()).isEqualTo(201);
            long created = System.nanoTime();
            assertThat(watch.next()).as(what).contains("\"ADDED\"", "\"name\":\"" + name + "\"");
            assertThat(Duration.ofNanos(System.nanoTime() - created)).as(what).isLessThan(TIMEOUT);
            assertThat(api.get(MAPS + "/" + name + timeout)).contains(name);
            assertThat(api.get(MAPS + timeout + "&fieldSelector=metadata.name%3D" + name))
                    .contains(name);
            LockSupport.parkNanos(PACE_NANOS);
        } while (!isOver.get());
    }

    /** The counters of the requests of all clients that have ended with a status from 500 on. */
    private static List<String> serverErrors(ApiServer api) {
        return api.get("/metrics")
                .lines()
                .filter(line -> line.startsWith("apiserver_request_total{code=\"5"))
                .toList();
    }

    private static String leaseField(ApiServer api, String name) {
        String lease = api.get(LEASE);
        Matcher field = Pattern.compile("\"" + name + "\": ?\"([^\"]+)\"").matcher(lease);
        assertThat(field.find()).as(lease).isTrue();
        return field.group(1);
    }

    private PeerCluster startMembers() throws IOException, InterruptedException {
        return PeerCluster.start(
                "plinth",
                Launcher.program() + " server",
                dir,
                3,
                new Conditions(true, 0, 0, Duration.ZERO),
                Set.of(PeerCluster.Option.FREEZABLE_DISK));
    }

    private ApiServer above(SickMember sick) {
        LoopbackCertificate tls = Objects.requireNonNull(sick.cluster().certificate());
        return new ApiServer(
                dir,
                new ApiServer.Storage(
                        List.of(sick.process().clientUrl()),
                        tls.certificate(),
                        tls.certificate(),
                        tls.key()),
                // Compactions then fall into each fault.
                "--etcd-compaction-interval=3s");
    }

    private Process startController(ApiServer api) throws IOException {
        return new ProcessBuilder(
                        Peers.fromConda("kube-controller-manager").toString(),
                        "--kubeconfig=" + api.kubeconfig(),
                        "--controllers=namespace",
                        "--leader-elect-renew-deadline=" + TIMEOUT.toSeconds() + "s",
                        "--leader-elect-retry-period=1s",
                        "--secure-port=0")
                .redirectErrorStream(true)
                .redirectOutput(controllerLog().toFile())
                .start();
    }

    private Path controllerLog() {
        return dir.resolve("controller.log");
    }
}
