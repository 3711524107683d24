package dev.plinth.tools.restore;

import static dev.plinth.tools.restore.Site.eventually;
import static dev.plinth.tools.restore.Site.found;
import static dev.plinth.tools.restore.Site.ok;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.kubernetes.ApiServer;
import dev.plinth.server.kubernetes.ControlPlaneMembers;
import dev.plinth.server.testing.TestAuthority;
import dev.plinth.tools.diagnostics.Ctl;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Five real API servers write to five keyspaces while all three members are lost. The commands in
 * docs/operate/disaster.md bring them back. {@code -Dplinth.control.planes=1} starts fewer.
 */
@Timeout(1200)
class WorstDayIT {
    private static final int PLANES = Integer.getInteger("plinth.control.planes", 5);
    private static final String MAPS = "/api/v1/namespaces/default/configmaps";
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final int STORED_WRITES_MIN = 20;

    /**
     * @param acknowledged the names of the objects that it has created, by their revisions
     */
    private record Plane(String name, ApiServer api, NavigableMap<Long, String> acknowledged) {}

    @TempDir private Path dir = Path.of("");

    private final List<AutoCloseable> started = new ArrayList<>();
    private final List<Plane> planes = new ArrayList<>();
    private final List<String> operator = new ArrayList<>();
    private volatile boolean isLost;

    @AfterEach
    void stop() throws Exception {
        isLost = true;
        for (AutoCloseable part : started.reversed()) {
            part.close();
        }
    }

    private String url() {
        return "file://" + dir.resolve("backups");
    }

    @Test
    void pageBringsBackEveryWriteThatTheBackupHasReported() throws Exception {
        // Skips the test before anything starts.
        var _ = Peers.fromConda("kube-apiserver");
        ControlPlaneMembers members = startMembers();
        startPlanes(members);

        planes.forEach(plane -> Thread.startVirtualThread(() -> write(plane)));
        Map<String, Long> reported = new HashMap<>();
        while (planes.stream()
                .anyMatch(plane -> stored(plane, reported).size() < STORED_WRITES_MIN)) {
            planes.forEach(plane -> reported.put(plane.name(), reportedRevision(plane)));
            pause();
        }
        members.nodes().forEach(node -> node.process().handle().destroyForcibly());
        isLost = true;
        for (ClusterNode node : members.nodes()) {
            var _ = node.process().awaitExit();
            CommandRun.of("rm", "-r", dir.resolve(node.name()).toString()).succeeded();
        }

        followThePage(members);

        for (Plane plane : planes) {
            // The API server has kept running. Its caches have objects that are lost.
            while (create(plane, "afterwards").statusCode() >= 500
                    || !listed(plane).contains("afterwards")) {
                pause();
            }
            List<String> listed = listed(plane);
            assertThat(listed)
                    .containsAll(stored(plane, reported))
                    .allMatch(name -> name.startsWith(plane.name()) || name.equals("afterwards"));
            System.out.printf(
                    "%s: %s writes acknowledged, %s reported as stored, %s restored%n",
                    plane.name(),
                    plane.acknowledged().size(),
                    stored(plane, reported).size(),
                    listed.size() - 1);
        }
    }

    private ControlPlaneMembers startMembers() {
        ClusterNode first = ClusterNode.plinth("m1", dir);
        ClusterNode second = first.neighbour("m2", dir);
        ControlPlaneMembers members =
                new ControlPlaneMembers(
                        dir,
                        List.of(first, second, second.neighbour("m3", dir)),
                        "localhost",
                        "--backup-url=" + url());
        started.add(members);
        TestAuthority.Identity admin = members.authority().issue("admin", "admin");
        operator.addAll(
                List.of(
                        "--endpoints=" + String.join(",", members.awaitReady().storage().urls()),
                        "--cacert=" + members.authority().certificate(),
                        "--cert=" + admin.certificate(),
                        "--key=" + admin.key(),
                        "--dial-timeout=20s",
                        "--command-timeout=30s"));
        return members;
    }

    /** One after the other, since an API server gives up if its start takes a minute. */
    private void startPlanes(ControlPlaneMembers members) {
        for (String name : List.of("shop", "blog", "wiki", "mail", "chat").subList(0, PLANES)) {
            ok(Ctl.run(operator, "keyspace", "create", name, "--client-name", name + "-apiserver"));
            TestAuthority.Identity client = members.authority().issue(name, name + "-apiserver");
            ApiServer api =
                    new ApiServer(
                            dir,
                            new ApiServer.Storage(
                                    members.storage().urls(),
                                    members.authority().certificate(),
                                    client.certificate(),
                                    client.key()));
            started.add(api);
            planes.add(new Plane(name, api.awaitReady(), new ConcurrentSkipListMap<>()));
        }
    }

    private void write(Plane plane) {
        for (int i = 0; !isLost; i++) {
            HttpResponse<String> response = create(plane, plane.name() + "-" + i);
            if (response.statusCode() == 201) {
                plane.acknowledged()
                        .put(
                                Long.parseLong(
                                        found("\"resourceVersion\": ?\"(\\d+)", response.body())),
                                plane.name() + "-" + i);
            }
            LockSupport.parkNanos(PAUSE_NANOS);
        }
    }

    private static HttpResponse<String> create(Plane plane, String name) {
        return plane.api()
                .send(
                        "POST",
                        MAPS + "?timeout=10s",
                        "{\"metadata\": {\"name\": \"%s\"}}".formatted(name));
    }

    /** Empty while the list is refused. */
    private static List<String> listed(Plane plane) {
        HttpResponse<String> response = plane.api().send("GET", MAPS + "?timeout=10s", "");
        return response.statusCode() != 200
                ? List.of()
                : JsonParser.parseString(response.body())
                        .getAsJsonObject()
                        .getAsJsonArray("items")
                        .asList()
                        .stream()
                        .map(item ->
                                item.getAsJsonObject()
                                        .getAsJsonObject("metadata")
                                        .get("name")
                                        .getAsString())
                        .toList();
    }

    private long reportedRevision(Plane plane) {
        Ctl status =
                Ctl.run(operator, "backup", "status", "--keyspace", plane.name(), "-w", "json");
        return status.code() == 0
                ? Long.parseLong(found("\"revision\": ?(\\d+)", status.out()))
                : 0;
    }

    private static Collection<String> stored(Plane plane, Map<String, Long> reported) {
        return plane.acknowledged().headMap(reported.getOrDefault(plane.name(), 0L), true).values();
    }

    private static void pause() {
        assertThat(Thread.currentThread().isInterrupted()).as("out of time").isFalse();
        LockSupport.parkNanos(5 * PAUSE_NANOS);
    }

    /** Runs each command of the section, with this cluster's values for the flags. */
    private void followThePage(ControlPlaneMembers members) throws IOException {
        String page =
                Files.readString(Launcher.ofProject().resolveSibling("docs/operate/disaster.md"));
        List<String> commands =
                found("(?s)## From the continuous backup\n(.*?)\n## ", page)
                        .replace("\\\n", "")
                        .lines()
                        .filter(line -> line.startsWith("    "))
                        .map(String::strip)
                        .toList();
        assertThat(commands).hasSizeGreaterThan(3);
        for (String command : commands) {
            if (command.startsWith("plinth util backup restore")) {
                assertThat(members.nodes())
                        .map(node ->
                                found(
                                        "as cluster (\\w+)",
                                        restore(command, node, members).stderr()))
                        .satisfies(ids -> assertThat(Set.copyOf(ids)).hasSize(1));
            } else if (command.startsWith("plinth util")) {
                run(command, Map.of("--from", url()), List.of()).succeeded();
            } else if (command.equals("systemctl start plinth")) {
                members.nodes().forEach(ClusterNode::startAgain);
                members.awaitReady();
            } else if (command.startsWith("plinth ctl")) {
                // The page says to repeat them while the keyspaces start.
                eventually(() -> {
                    CommandRun run = run(command, Map.of(), operator);
                    return new Ctl(run.exitCode(), run.stdout(), run.stderr());
                });
            } else {
                // These members have no service, and run as the user who has restored them.
                assertThat(command).matches("systemctl stop plinth|chown .*");
            }
        }
    }

    private CommandRun restore(String command, ClusterNode node, ControlPlaneMembers members) {
        return run(
                        command,
                        Map.of(
                                "--from", url(),
                                "--data-dir", dir.resolve(node.name()).toString(),
                                "--name", node.name(),
                                "--initial-advertise-peer-urls", node.peerUrl(),
                                "--initial-cluster", ClusterNode.cluster(members.nodes())),
                        List.of())
                .succeeded();
    }

    private static CommandRun run(String command, Map<String, String> values, List<String> more) {
        List<String> words = new ArrayList<>(List.of(command.split(" +", -1)));
        for (int i = 1; i < words.size(); i++) {
            words.set(i, values.getOrDefault(words.get(i - 1), words.get(i)));
        }
        words.set(0, Launcher.program().toString());
        words.addAll(more);
        return CommandRun.of(words, Map.of(), "");
    }
}
