package dev.plinth.tools.diagnostics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.diagnostics.SpaceReport;
import dev.plinth.server.diagnostics.SpaceReport.Share;
import dev.plinth.server.diagnostics.TrafficReport;
import dev.plinth.server.diagnostics.TrafficRow;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.walio.peers.Launcher;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The commands against three members with kubeadm's kind of flags, and against etcd. */
class InsightIT {
    /** Would clear a terminal. */
    private static final String ODD = "/odd/\033[2J<b>";

    @TempDir private Path dir = Path.of("");

    private final List<ClusterNode> members = new ArrayList<>();
    private @Nullable TestAuthority authority;

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    private List<String> as(String name, ClusterNode member) {
        TestAuthority ca = Objects.requireNonNull(authority);
        TestAuthority.Identity identity = ca.issue(name, name);
        return List.of(
                "--endpoints=https://" + member.endpoint(),
                "--command-timeout=20s",
                "--cacert=" + ca.certificate(),
                "--cert=" + identity.certificate(),
                "--key=" + identity.key());
    }

    private void startCluster() {
        authority = new TestAuthority(dir, "ca");
        TestAuthority.Identity server = authority.issue("server", "etcd", "127.0.0.1");
        Stream.of("m1", "m2", "m3").forEach(name -> members.add(ClusterNode.plinth(name, dir)));
        for (ClusterNode member : members) {
            member.start(
                    ClusterNode.cluster(members),
                    "new",
                    List.of(
                            "--listen-client-urls=https://" + member.endpoint(),
                            "--advertise-client-urls=https://" + member.endpoint(),
                            "--cert-file=" + server.certificate(),
                            "--key-file=" + server.key(),
                            "--trusted-ca-file=" + authority.certificate(),
                            "--client-cert-auth"));
        }
        members.forEach(member -> member.process().awaitReady());
    }

    private static void fill(List<String> ctl) {
        for (String key : List.of("/shop/a/1", "/shop/a/1", "/shop/a/2", ODD)) {
            var _ = Ctl.run(ctl, "put", key, "x".repeat(3000)).text();
        }
    }

    @Test
    void rootSeesSpaceLoadAndFindingsAndOthersDoNot() throws Exception {
        startCluster();
        List<String> root = as("root", members.getFirst());
        List<String> eve = as("eve", members.getLast());
        fill(root);
        for (String words :
                List.of(
                        "user add root --no-password",
                        "user add eve --no-password",
                        "user grant-role root root",
                        "auth enable")) {
            var _ = Ctl.run(root, words.split(" ", -1)).text();
        }
        // A linearizable read, so that the member knows that authentication is on.
        assertThat(Ctl.run(eve, "get", "k").err()).contains("permission denied");

        measuresSpace(root);
        countsLoadOnAllMembers(root, eve);
        servesTheConsoleOnlyWithItsKey(root);
        for (String command : List.of("du", "top", "doctor")) {
            Ctl refused = Ctl.run(eve, command);
            assertThat(refused.code()).isEqualTo(command.equals("doctor") ? 3 : 1);
            assertThat(refused.out()).isEmpty();
            assertThat(refused.err()).contains("permission denied");
        }
        findsLostMembers(root);
    }

    private void measuresSpace(List<String> root) {
        String text = Ctl.run(root, "du", "--depth=1").text();
        assertThat(text)
                .isEqualTo(
                        """
                        SHARE  KEYS     LIVE  HISTORY  PREFIX
                         75 %     2  5.9 KiB  2.9 KiB  /shop/
                         25 %     1  2.9 KiB      0 B  /odd/
                        100 %     3  8.8 KiB  2.9 KiB  (total at revision 5)
                        """);
        assertThat(Ctl.run(root, "du", "/odd/").text()).contains("  /odd/\\x1b[2J<b>\n");
        assertThat(
                        Ctl.run(root, "du", "/odd/\033", "-w", "json")
                                .json(SpaceReport.class)
                                .total()
                                .keys())
                .isOne();

        String file = dir.resolve("snapshot.db").toString();
        var _ = Ctl.run(root, "snapshot", "save", file).text();
        assertThat(
                        CommandRun.of(
                                        Launcher.program().toString(),
                                        "ctl",
                                        "du",
                                        "--depth=1",
                                        "--file",
                                        file)
                                .succeeded()
                                .stdout())
                .isEqualTo(text);
    }

    /** Eve keeps asking the last member, and root names only the first. */
    private static void countsLoadOnAllMembers(List<String> root, List<String> eve) {
        CompletableFuture<Ctl> top =
                CompletableFuture.supplyAsync(() ->
                        Ctl.run(root, "top", "/shop/", "--cluster", "--count=1", "-w", "json"));
        while (!top.isDone()) {
            var _ = Ctl.run(eve, "get", "/shop/a/1");
        }
        TrafficReport report = top.join().json(TrafficReport.class);
        assertThat(report.members()).hasSize(3);
        assertThat(report.total().calls()).isPositive().isEqualTo(report.total().failed());
        assertThat(report.users()).extracting(TrafficRow::name).containsExactly("eve");
        assertThat(report.addresses()).extracting(TrafficRow::name).containsExactly("127.0.0.1");
        assertThat(report.prefixes()).extracting(TrafficRow::name).containsExactly("/shop/a/");
    }

    private static void servesTheConsoleOnlyWithItsKey(List<String> root) throws Exception {
        List<String> command =
                new ArrayList<>(List.of(Launcher.program().toString(), "ctl", "console"));
        command.addAll(root);
        Process relay =
                new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        try (HttpClient http =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
            URI page = URI.create(String.valueOf(relay.inputReader(UTF_8).readLine()));
            String key = page.getFragment().substring("key=".length());
            assertThat(page.getHost()).isEqualTo("127.0.0.1");
            assertThat(send(http, page.resolve("/console"), "", null))
                    .startsWith("200 <!doctype html>");
            for (String wrong : List.of("", key.substring(1))) {
                assertThat(send(http, page.resolve("/v3/plinth/du"), wrong, "{}"))
                        .startsWith("403 ");
                assertThat(send(http, page.resolve("/metrics"), wrong, null)).startsWith("403 ");
            }
            assertThat(send(http, page.resolve("/v3/plinth/du"), key, "{}"))
                    .startsWith("200 ")
                    .contains("\"/shop/a/\"");
            assertThat(send(http, page.resolve("/v3/plinth/du"), key, "{\"depth\":99}"))
                    .startsWith("400 ")
                    .contains("depth");
            assertThat(send(http, page.resolve("/metrics"), key, null))
                    .startsWith("200 ")
                    .contains("etcd_server_has_leader 1");
            List<String> ids =
                    Ctl.run(root, "member", "list")
                            .out()
                            .lines()
                            .map(line -> line.substring(0, line.indexOf(',')))
                            .toList();
            assertThat(ids).hasSize(3);
            for (String id : ids) {
                URI metrics = page.resolve("/members/" + id + "/metrics");
                assertThat(send(http, metrics, "", null)).startsWith("403 ");
                assertThat(send(http, metrics, key, null))
                        .contains("etcd_server_id{server_id=\"" + id + "\"} 1");
            }
            assertThat(send(http, page.resolve("/members/1/metrics"), key, null))
                    .startsWith("502 ");
            assertThat(send(http, page.resolve("/v3/kv/put"), key, "{\"key\":\"aw==\"}"))
                    .startsWith("404 ");
        } finally {
            relay.destroyForcibly().waitFor();
        }
    }

    /** Returns status and body. Without a body, this is a GET. */
    private static String send(HttpClient http, URI uri, String key, @Nullable String body)
            throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(uri);
        if (!key.isEmpty()) {
            request.header("Plinth-Console-Key", key);
        }
        if (body != null) {
            request.POST(HttpRequest.BodyPublishers.ofString(body));
        }
        HttpResponse<String> response =
                http.send(request.build(), HttpResponse.BodyHandlers.ofString());
        return response.statusCode() + " " + response.body();
    }

    private void findsLostMembers(List<String> root) {
        assertThat(Ctl.run(root, "doctor").out())
                .contains(
                        "ok       members       3 examined\n",
                        "note     backup        m1, m2, m3: no continuous backup\n")
                .containsPattern("ok {7}clocks {8}at most [0-9.]+ ms apart")
                .containsPattern("certificates .*expires in");

        members.get(1).process().kill();
        members.get(2).process().kill();
        List<String> impatient =
                Stream.concat(root.stream(), Stream.of("--command-timeout=2s")).toList();
        Ctl doctor = Ctl.run(impatient, "doctor");
        for (int tries = 0; doctor.code() != 2 && tries < 10; tries++) {
            doctor = Ctl.run(impatient, "doctor");
        }
        assertThat(doctor.code()).as(doctor.out() + doctor.err()).isEqualTo(2);
        assertThat(doctor.out())
                .startsWith(
                        "error    leader        m1: there is no leader\n         -> Start members")
                .contains("cannot examine m2 at https://", "m1: there is no connection to m3");
    }

    @Test
    void etcdIsMeasuredAndExaminedFromOutside() {
        try (ServerProcess etcd = ServerProcess.etcd(dir.resolve("data"))) {
            List<String> ctl = List.of("--endpoints=" + etcd.endpoint());
            fill(ctl);
            for (int i = 10; i < 40; i++) {
                var _ = Ctl.run(ctl, "put", "/many/" + i, "ab").text();
            }
            SpaceReport report =
                    Ctl.run(ctl, "du", "--depth=1", "-w", "json").json(SpaceReport.class);
            assertThat(report.history()).isFalse();
            assertThat(report.prefixes())
                    .containsExactly(
                            new Share("/shop/", 2, 6018, 0, 0),
                            new Share("/odd/", 1, 3012, 0, 0),
                            new Share("/many/", 30, 300, 0, 0));

            String file = dir.resolve("snapshot.db").toString();
            var _ = Ctl.run(ctl, "snapshot", "save", file).text();
            assertThat(
                            Ctl.run(ctl, "du", "/shop/", "--file", file, "-w", "json")
                                    .json(SpaceReport.class)
                                    .prefixes())
                    .containsExactly(new Share("/shop/a/", 2, 6018, 1, 3009));

            assertThat(Ctl.run(ctl, "doctor", "--slow-calls").text())
                    .contains(": no record of slow calls");
            assertThat(Ctl.run(ctl, "top").err()).contains("top needs a member that runs Plinth");
            assertThat(Ctl.run(ctl, "doctor").text())
                    .contains(
                            "ok       versions      etcd 3.5.",
                            "ok       compaction    35 revisions of history");
        }
    }
}
