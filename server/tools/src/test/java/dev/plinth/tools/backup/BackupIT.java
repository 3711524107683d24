package dev.plinth.tools.backup;

import static dev.plinth.tools.backup.BackupRuns.COPIED;
import static dev.plinth.tools.backup.BackupRuns.await;
import static dev.plinth.tools.backup.BackupRuns.backup;
import static dev.plinth.tools.backup.BackupRuns.ctl;
import static dev.plinth.tools.backup.BackupRuns.metric;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.peers.Peers;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Members that back themselves up to a directory. */
class BackupIT {
    @TempDir Path dir;

    private String url() {
        return "file://" + dir.resolve("backups");
    }

    @Test
    void backupSurvivesTheLeaderAndRestoresTheHashOfTheCluster() throws IOException {
        Path key = Files.writeString(dir.resolve("key"), "5a".repeat(32) + "\n");
        List<ClusterNode> nodes =
                Stream.of("m1", "m2", "m3").map(name -> ClusterNode.plinth(name, dir)).toList();
        long revision;
        int hash;
        try {
            for (ClusterNode node : nodes) {
                node.start(
                        ClusterNode.cluster(nodes),
                        "new",
                        List.of("--backup-url=" + url(), "--backup-key-file=" + key));
            }
            nodes.forEach(node -> node.process().awaitReady());
            ClusterNode leader =
                    nodes.stream().filter(ClusterNode::isLeader).findAny().orElseThrow();
            leader.process().awaitLine(COPIED);
            put(leader, 20);
            awaitUploaded(leader);
            assertThat(ctl(leader.endpoint(), "user add reader:password")).contains("created");
            assertThat(ctl(leader.endpoint(), "role add readers")).contains("created");
            assertThat(ctl(leader.endpoint(), "lease grant 600")).contains("granted");
            assertThat(ctl(leader.endpoint(), "compact 15")).contains("compacted");
            put(leader, 20);
            revision = leader.revision();
            hash = leader.hash(revision);
            leader.process().kill();

            List<ClusterNode> others = nodes.stream().filter(node -> !node.equals(leader)).toList();
            put(others.getFirst(), 20);
            ClusterNode next =
                    others.stream().filter(ClusterNode::isLeader).findAny().orElseThrow();
            awaitUploaded(next);
            assertThat(metric(next.endpoint(), "plinth_backup_in_charge")).isOne();
            assertThat(metric(next.endpoint(), "plinth_backup_histories_total")).isZero();
        } finally {
            nodes.forEach(ClusterNode::close);
        }
        Path restored = dir.resolve("restored");
        assertThat(backup("restore", "--from", url(), "--data-dir", restored.toString()).stderr())
                .contains("name the file with that key in --key-file");
        assertThat(restored.resolve("member")).doesNotExist();
        backup(
                        "restore",
                        "--from",
                        url(),
                        "--key-file=" + key,
                        "--to-revision=" + revision,
                        "--data-dir=" + restored)
                .succeeded();
        try (ServerProcess member = ServerProcess.plinth(restored)) {
            assertThat(ctl(member.endpoint(), "endpoint hashkv"))
                    .contains(", " + Integer.toUnsignedString(hash));
            assertThat(ctl(member.endpoint(), "user list")).isEqualTo("reader\n");
            assertThat(ctl(member.endpoint(), "role list")).isEqualTo("readers\n");
            assertThat(ctl(member.endpoint(), "lease list")).startsWith("found 1 leases");
        }
    }

    /** The names of all full copies, with blanks between them. */
    private String copies() {
        return Stream.of(dir.resolve("backups").toFile().listFiles())
                .flatMap(segment -> Stream.ofNullable(new File(segment, "copies").list()))
                .flatMap(Stream::of)
                .collect(Collectors.joining(" "));
    }

    private static void put(ClusterNode node, int count) {
        for (int i = 0; i < count; i++) {
            node.putPatiently(
                    ByteString.copyFromUtf8("key" + i % 7),
                    ByteString.copyFromUtf8("v".repeat(4096 + i)));
        }
    }

    private static void awaitUploaded(ClusterNode leader) {
        long revision = leader.revision();
        await("the upload", () -> metric(leader.endpoint(), "plinth_backup_revision") >= revision);
    }

    @Tag("gate")
    @Test
    void stoppedMemberUploadsTheRestAndEtcdRestoresIt() {
        try (ServerProcess member =
                ServerProcess.plinth(
                        dir.resolve("data"),
                        "--backup-url=" + url(),
                        "--backup-interval=1h",
                        "--compat-version=3.5")) {
            member.awaitLine(COPIED);
            for (String words : List.of("put a first", "put b last", "del a", "compact 4")) {
                assertThat(ctl(member.endpoint(), words)).isNotEmpty();
            }
            assertThat(metric(member.endpoint(), "plinth_backup_revision")).isLessThan(4);
            member.stop();
        }
        Path snapshot = dir.resolve("snapshot.db");
        backup("restore", "--from", url(), "--output", snapshot.toString()).succeeded();
        Path restored = dir.resolve("restored");
        CommandRun.of(
                        Peers.etcdutl().toString(),
                        "snapshot",
                        "restore",
                        snapshot.toString(),
                        "--data-dir=" + restored)
                .succeeded();
        try (ServerProcess etcd = ServerProcess.etcd(restored)) {
            assertThat(ctl(etcd.endpoint(), "get a z")).isEqualTo("b\nlast\n");
            assertThat(ctl(etcd.endpoint(), "put c new -w json")).contains("\"revision\":5");
        }
    }

    @Test
    void flagsBoundTheCopiesAndTheBuffer() throws IOException {
        Path blocker = Files.writeString(dir.resolve("backups"), "not a directory");
        try (ServerProcess member =
                ServerProcess.plinth(
                        dir.resolve("data"),
                        "--backup-url=" + url(),
                        "--backup-interval=10ms",
                        "--backup-copy-interval=10ms",
                        "--backup-retention=0",
                        "--backup-retention-count=1",
                        "--backup-buffer-bytes=65536")) {
            member.awaitLine("the backup fails");
            assertThat(ctl(member.endpoint(), "put key meanwhile")).isEqualTo("OK\n");
            assertThat(metric(member.endpoint(), "plinth_backup_failures_total")).isPositive();
            assertThat(metric(member.endpoint(), "plinth_backup_losses_total")).isZero();
            assertThat(metric(member.endpoint(), "plinth_backup_lag_seconds")).isPositive();
            Files.delete(blocker);
            member.awaitLine(COPIED);
            assertThat(ctl(member.endpoint(), "put key " + "x".repeat(20_000))).isEqualTo("OK\n");
            member.awaitLine("the backup has a gap");
            // The earlier history expires only when the new one is 30 s old.
            member.awaitStartLine("a full copy has expired");
            assertThat(ctl(member.endpoint(), "put key last")).isEqualTo("OK\n");
            await("one copy of revision 4", () -> copies().matches("\\d+-\\w+-4-\\S+"));
        }
        assertThat(backup("verify", "--from", url(), "-w", "json").succeeded().stdout())
                .containsOnlyOnce("\"history\"")
                .contains("\"lastRevision\":4", "\"copies\":1");
    }
}
