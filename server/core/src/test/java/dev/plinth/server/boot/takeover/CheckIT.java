package dev.plinth.server.boot.takeover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code plinth server --check} says what would stop a start, and changes nothing. */
class CheckIT {
    private static final String PASSED = "the check has found nothing that would stop the member";

    @TempDir Path dir;

    @Test
    void checkOfANewMemberCreatesNoFile() throws IOException {
        try (ClusterNode node = ClusterNode.plinth("m", dir)) {
            CommandRun run =
                    check(
                            node,
                            "--peer-auto-tls",
                            "--log-outputs=" + dir.resolve("log"),
                            "--audit-log=" + dir.resolve("audit"),
                            "--backup-url=file://" + dir.resolve("backup"));
            assertThat(run.succeeded().stdout()).contains(PASSED);
            assertFails(check(node, "--name=other"), "couldn't find local name");
            assertThat(files()).isEmpty();
        }
    }

    @Test
    void checkReadsACertificateThatWasGeneratedEarlier() throws IOException {
        try (ClusterNode node = ClusterNode.plinth("m", dir).withSecurePeers()) {
            Path folder = Files.createDirectories(dir.resolve("m/fixtures/peer"));
            Files.writeString(folder.resolve("cert.pem"), "broken");
            Files.writeString(folder.resolve("key.pem"), "broken");

            assertFails(check(node, "--peer-auto-tls"), "cert.pem: no certificate");
        }
    }

    @Test
    void checkWorksBesideARunningEtcdAndOnItsFiles() throws IOException {
        try (ClusterNode node = ClusterNode.etcd("m", dir)) {
            node.start(ClusterNode.cluster(List.of(node)), "new", List.of()).process().awaitReady();
            node.putPatiently(ByteString.copyFromUtf8("key"), ByteString.EMPTY);

            CommandRun beside = check(node).succeeded();
            assertThat(beside.stdout()).contains(PASSED);
            assertThat(beside.stderr()).doesNotContain("cannot check");
            Path absent = dir.resolve("absent");
            assertFails(check(node, "--audit-log=" + absent.resolve("log")), "--audit-log");
            assertFails(check(node, "--root-password-file=" + absent), absent.toString());
            assertFails(check(node, "--backup-url=file:///dev/null/backup"), "not a directory");
            assertFails(check(node, "--wal-dir=" + dir), "check --wal-dir");
            String overlapping =
                    "--listen-client-urls=http://%s,http://%s"
                            .formatted(
                                    node.endpoint(),
                                    node.endpoint().replace(node.host(), "0.0.0.0"));
            assertFails(check(node, overlapping), "address already in use");
            assertThat(node.revision()).isEqualTo(2);

            node.process().stop();
            Map<Path, String> before = files();
            assertThat(check(node).succeeded().stdout()).contains(PASSED);
            assertThat(files()).isEqualTo(before);
        }
    }

    @Test
    void memberMustKeepThePortAtWhichTheOthersReachIt() {
        try (ClusterNode node = ClusterNode.etcd("m", dir);
                ClusterNode other = ClusterNode.etcd("other", dir)) {
            List<ClusterNode> both = List.of(node, other);
            both.forEach(each -> each.start(ClusterNode.cluster(both), "new", List.of()));
            both.forEach(each -> each.process().awaitReady());
            // This commits the list of members to the database.
            var _ = node.hash(node.revision());
            String url = "http://127.0.0.1:" + LoopbackPorts.free();
            String listen = "--listen-peer-urls=" + url;

            assertFails(check(node, listen), "reach this one at " + node.peerUrl());
            assertThat(check(node, listen + "," + node.peerUrl()).succeeded().stderr())
                    .doesNotContain("member update");
            CommandRun moving = check(node, listen, "--initial-advertise-peer-urls=" + url);
            assertThat(moving.succeeded().stderr()).contains("member update");
        }
    }

    @Test
    void restartWithoutThePortAtWhichTheOthersReachTheMemberWarns() {
        try (ClusterNode node = ClusterNode.plinth("m", dir);
                ClusterNode other = ClusterNode.plinth("other", dir)) {
            List<ClusterNode> both = List.of(node, other);
            both.forEach(each -> each.start(ClusterNode.cluster(both), "new", List.of()));
            both.forEach(each -> each.process().awaitReady());
            node.process().stop();
            String listen = "--listen-peer-urls=http://127.0.0.1:" + LoopbackPorts.free();

            node.start(ClusterNode.cluster(both), "new", List.of(listen));
            node.process().awaitLine("--listen-peer-urls lacks the port");
        }
    }

    @Test
    void mistypedTlsKeyFailsTheCheckAndATakeOver() throws IOException {
        try (ClusterNode node = ClusterNode.plinth("m", dir)) {
            node.start(ClusterNode.cluster(List.of(node)), "new", List.of()).process().awaitReady();
            String settings =
                    """
                    data-dir: %s
                    listen-client-urls: http://%s
                    listen-peer-urls: %s
                    client-transport-security:
                      trusted-ca-fiel: ca.crt
                    """
                            .formatted(dir.resolve("m"), node.endpoint(), node.peerUrl());
            String file = "--config-file=" + Files.writeString(dir.resolve("m.yaml"), settings);

            for (String action : List.of("--check", "--take-over")) {
                CommandRun run =
                        CommandRun.of(
                                Launcher.program().toString(), "server", file, action, "--name=m");
                assertFails(run, "trusted-ca-fiel (line 5)");
                assertThat(run.stderr()).contains("ignoring --name,");
            }
            assertThat(node.revision()).isOne();
        }
    }

    @Test
    void quotaBelowTheDatabaseIsRefusedUnlessTheClusterIsFullAlready() {
        String tiny = "--quota-backend-bytes=8192";
        String full = "--quota-backend-bytes=1000000";
        String defragAbove = "--bootstrap-defrag-threshold-megabytes=";
        ByteString key = ByteString.copyFromUtf8("key");
        try (ClusterNode node = ClusterNode.plinth("m", dir)) {
            String cluster = ClusterNode.cluster(List.of(node));
            node.start(cluster, "new", List.of()).process().awaitReady();
            assertFails(check(node, tiny, "--check=false", "--take-over"), "allows only 8192");
            node.putPatiently(key, ByteString.copyFrom(new byte[1_200_000]));
            node.process().stop();

            assertFails(check(node, full), "--quota-backend-bytes allows only 1000000");
            assertFails(check(node, full, defragAbove + 100), "allows only");
            assertThat(check(node, full, defragAbove + 1).succeeded().stderr())
                    .contains("allows only");
            assertThat(check(node, "--quota-backend-bytes=-1").stdout()).contains(PASSED);

            node.start(cluster, "new", List.of(full)).process().awaitReady();
            assertThatThrownBy(() -> node.putPatiently(key, key))
                    .hasMessageContaining("database space exceeded");
            node.process().awaitLine("\"alarm raised\"");
            // This commits the alarm to the database.
            node.process().stop();
            assertThat(check(node, full).succeeded().stderr()).contains("allows only");
            assertFails(check(node, tiny), "allows only 8192");
        }
    }

    @Test
    void encryptedBackupNeedsAKey() throws IOException {
        String url = "--backup-url=file://" + dir.resolve("backup");
        String key = "--backup-key-file=" + Files.writeString(dir.resolve("key"), "ab".repeat(32));
        try (ClusterNode node = ClusterNode.plinth("m", dir)) {
            node.start(ClusterNode.cluster(List.of(node)), "new", List.of(url, key));
            node.process().awaitReady().awaitLine("finished a full copy for the backup");

            assertFails(check(node, url), "has no --backup-key-file");
            assertThat(check(node, url, key).succeeded().stdout()).contains(PASSED);
            assertThat(check(node, url + "-plain").succeeded().stdout()).contains(PASSED);
        }
    }

    private CommandRun check(ClusterNode node, String... flags) {
        List<String> command = new ArrayList<>();
        command.addAll(List.of(Launcher.program().toString(), "server", "--check", "--name=m"));
        command.add("--data-dir=" + dir.resolve("m"));
        command.add("--listen-client-urls=http://" + node.endpoint());
        command.add("--advertise-client-urls=http://" + node.endpoint());
        command.add("--listen-peer-urls=" + node.peerUrl());
        command.add("--initial-advertise-peer-urls=" + node.peerUrl());
        command.add("--initial-cluster=" + ClusterNode.cluster(List.of(node)));
        command.addAll(List.of(flags));
        return CommandRun.of(command.toArray(String[]::new));
    }

    private static void assertFails(CommandRun run, String reason) {
        assertThat(run.exitCode()).as(run.stderr()).isOne();
        assertThat(run.stderr()).contains(reason);
    }

    /** The size and the time of the last change of each file. */
    private Map<Path, String> files() throws IOException {
        Map<Path, String> found = new TreeMap<>();
        try (Stream<Path> all = Files.walk(dir)) {
            for (Path path : all.skip(1).toList()) {
                // The check of the storage creates a file and deletes it again.
                found.put(
                        path,
                        Files.isDirectory(path)
                                ? "folder"
                                : Files.size(path) + " " + Files.getLastModifiedTime(path));
            }
        }
        return found;
    }
}
