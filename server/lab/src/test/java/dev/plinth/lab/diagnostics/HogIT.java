package dev.plinth.lab.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.TlsConfig;
import dev.plinth.server.diagnostics.SpaceReport;
import dev.plinth.server.diagnostics.SpaceReport.Share;
import dev.plinth.server.diagnostics.TrafficReport;
import dev.plinth.server.diagnostics.TrafficRow;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.tools.diagnostics.Ctl;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Plants a hog among the load of {@code plinth bench kubernetes}, on a member that demands client
 * certificates as kubeadm's does.
 */
@Timeout(180)
class HogIT {
    private static final String HOG = "report-operator";
    private static final int REPORT_BYTES = 256 << 10;

    @TempDir private Path dir = Path.of("");

    private final List<Process> started = new ArrayList<>();
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    private List<String> admin = List.of();

    @AfterEach
    void stop() throws InterruptedException {
        timer.shutdownNow();
        for (Process process : started) {
            process.destroyForcibly().waitFor();
        }
    }

    private static List<String> flags(
            ClusterNode member, TestAuthority authority, TestAuthority.Identity identity) {
        return List.of(
                "--endpoints=https://" + member.endpoint(),
                "--cacert=" + authority.certificate(),
                "--cert=" + identity.certificate(),
                "--key=" + identity.key());
    }

    private static List<String> plinth(String words, List<String> flags) {
        return Stream.of(
                        List.of(Launcher.program().toString()),
                        List.of(words.split(" ", -1)),
                        flags)
                .flatMap(List::stream)
                .toList();
    }

    private Process start(String words, List<String> flags) throws IOException {
        started.add(
                new ProcessBuilder(plinth(words, flags))
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start());
        return started.getLast();
    }

    private <T> T ctl(String words, Class<T> type) {
        return Ctl.run(admin, ("-w json " + words).split(" ", -1)).json(type);
    }

    @Test
    void duAndTopFindIt() throws Exception {
        TestAuthority authority = new TestAuthority(dir, "etcd-ca");
        TestAuthority.Identity server = authority.issue("server", "etcd", "127.0.0.1");
        TestAuthority.Identity operator = authority.issue("hog", HOG);
        try (ClusterNode member = ClusterNode.plinth("control-plane", dir)) {
            String url = "https://" + member.endpoint();
            member.start(
                            ClusterNode.cluster(List.of(member)),
                            "new",
                            List.of(
                                    "--listen-client-urls=" + url,
                                    "--advertise-client-urls=" + url,
                                    "--cert-file=" + server.certificate(),
                                    "--key-file=" + server.key(),
                                    "--trusted-ca-file=" + authority.certificate(),
                                    "--client-cert-auth=true"))
                    .process()
                    .awaitReady();
            admin =
                    flags(
                            member,
                            authority,
                            authority.issue("admin", "kube-etcd-healthcheck-client"));
            var _ =
                    start(
                            "bench kubernetes --nodes 300 --rounds 1 --seconds 150",
                            flags(
                                    member,
                                    authority,
                                    authority.issue("apiserver", "kube-apiserver-etcd-client")));
            String registry = awaitLoad();
            TlsConfig tls =
                    TlsConfig.trusting(authority.certificate())
                            .identifiedBy(operator.certificate(), operator.key());
            try (PlinthClient hog = PlinthClient.builder(url).tls(tls).build()) {
                String reports = registry + "configmaps/reports/";
                plant(hog, reports);
                commandsFind(registry, reports);
            }
        }
    }

    /**
     * Waits until nodes renew their leases and pods are watched. Returns the prefix of all objects.
     */
    private String awaitLoad() {
        while (true) {
            Ctl top = Ctl.run(admin, "top", "--depth=32", "--limit=100", "--count=1", "-w", "json");
            // While the benchmark fills the new member, that may be too busy to respond.
            boolean isLate = top.err().contains("deadline exceeded");
            List<TrafficRow> rows = isLate ? List.of() : top.json(TrafficReport.class).prefixes();
            for (TrafficRow row : rows) {
                if (row.name().contains("/registry/events/")
                        && row.calls() > 0
                        && rows.stream().anyMatch(other -> other.watchers() > 0)) {
                    return row.name().substring(0, row.name().indexOf("events/"));
                }
            }
            assertThat(started.getFirst().isAlive()).as("the benchmark runs").isTrue();
        }
    }

    /** The hog keeps rewriting a few large objects. Returns once it has made some history. */
    private void plant(PlinthClient hog, String reports) {
        Bytes report = Bytes.of("x".repeat(REPORT_BYTES));
        AtomicInteger written = new AtomicInteger();
        Runnable write =
                () ->
                        hog.kv()
                                .put(
                                        Bytes.of(
                                                reports
                                                        + "daily-"
                                                        + written.getAndIncrement() % 12),
                                        report);
        while (written.get() < 120) {
            write.run();
        }
        var _ = timer.scheduleWithFixedDelay(write, 0, 50, TimeUnit.MILLISECONDS);
    }

    private void commandsFind(String registry, String reports) {
        SpaceReport space = ctl("du " + registry, SpaceReport.class);
        Share largest = space.prefixes().getFirst();
        assertThat(largest.prefix()).isEqualTo(reports);
        assertThat(largest.keys()).isEqualTo(12);
        assertThat(largest.historyBytes()).isGreaterThan(100L * REPORT_BYTES);
        assertThat(space.total().keys()).isGreaterThan(3000);

        // Two clients of the benchmark watch all keys, so they receive twice what the hog writes.
        TrafficReport load = ctl("top --sort in --count 1 " + registry, TrafficReport.class);
        assertThat(load.users())
                .extracting(TrafficRow::name)
                .containsExactly(HOG, "kube-apiserver-etcd-client");
        assertThat(load.prefixes().getFirst().name()).isEqualTo(reports);
        assertThat(load.users().getLast().watchers()).isPositive();
        assertThat(load.users().getLast().sentBytes()).isPositive();
    }
}
