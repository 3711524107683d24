package dev.plinth.tools.backup;

import static dev.plinth.tools.backup.BackupRuns.COPIED;
import static dev.plinth.tools.backup.BackupRuns.await;
import static dev.plinth.tools.backup.BackupRuns.backup;
import static dev.plinth.tools.backup.BackupRuns.ctl;
import static dev.plinth.tools.backup.BackupRuns.metric;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.ServerProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Backups that look healthy must be restorable, and a restore gives what was asked for or says so.
 * These tests use only the program, so {@code -Dplinth.program} runs them against any release.
 */
class BackupFaultsIT {
    @TempDir Path dir;

    private Path volume() {
        return dir.resolve("volume");
    }

    private String url() {
        return "file://" + volume().resolve("main");
    }

    private ServerProcess start(String data, String... more) {
        return ServerProcess.plinth(
                dir.resolve(data),
                Stream.concat(Stream.of("--backup-url=" + url()), Stream.of(more))
                        .toArray(String[]::new));
    }

    /** Returns once the member reports the new value as backed up. */
    private static void backUp(ServerProcess member, String value) {
        put(member, value);
        double revision = metric(member.endpoint(), "etcd_debugging_mvcc_current_revision");
        await("the upload", () -> metric(member.endpoint(), "plinth_backup_revision") >= revision);
    }

    private static void put(ServerProcess member, String value) {
        assertThat(ctl(member.endpoint(), "put key " + value)).isEqualTo("OK\n");
    }

    private void backUpAndStop(String data, String value, String... flags) {
        try (ServerProcess member = start(data, flags)) {
            member.awaitLine(COPIED);
            backUp(member, value);
            member.stop();
        }
    }

    private CommandRun tool(String command, String... more) {
        return backup(
                Stream.concat(Stream.of(command, "--from", url()), Stream.of(more))
                        .toArray(String[]::new));
    }

    private List<Path> folders() throws IOException {
        try (Stream<Path> all = Files.list(volume().resolve("main"))) {
            return all.filter(each -> Files.isDirectory(each.resolve("changes"))).sorted().toList();
        }
    }

    @Test
    void reportedRevisionCanBeRestoredAfterTheVolumeWasAway() throws IOException {
        try (ServerProcess member = start("m1")) {
            member.awaitLine(COPIED);
            backUp(member, "before");
            Path aside = Files.move(volume(), dir.resolve("aside"));
            Files.createDirectory(volume());
            put(member, "away");
            await(
                    "an attempt to upload",
                    () ->
                            metric(member.endpoint(), "plinth_backup_revision") == 3
                                    || metric(member.endpoint(), "plinth_backup_failures_total")
                                            > 0);
            Files.move(volume(), dir.resolve("mount-point"));
            Files.move(aside, volume());
            backUp(member, "back");
            assertThat(tool("get", "key").stdout()).isEqualTo("key\nback\n");
        }
    }

    @Test
    void memberWithoutTheKeyStoresNothingInTheClear() throws IOException {
        Path key = Files.writeString(dir.resolve("key"), "5a".repeat(32));
        backUpAndStop("m1", "secret", "--backup-key-file=" + key);
        try (ServerProcess member = start("m1")) {
            await(
                    "an attempt to upload",
                    () ->
                            metric(member.endpoint(), "plinth_backup_revision") > 0
                                    || metric(member.endpoint(), "plinth_backup_failures_total")
                                            > 0);
            member.stop();
        }
        assertThat(tool("get", "key").stdout()).doesNotContain("secret");
        assertThat(tool("get", "--key-file=" + key, "key").stdout()).contains("secret");
    }

    @Test
    void timeAfterTheEndIsRefused() {
        backUpAndStop("m1", "old");
        CommandRun run =
                tool("get", "--to-time=" + Instant.now().plus(Duration.ofDays(365)), "key");
        assertThat(run.exitCode()).isNotZero();
        assertThat(run.stderr()).contains("revision 2");
    }

    @Test
    void drillIsNotRestoredInPlaceOfProduction() {
        try (ServerProcess production = start("production")) {
            production.awaitLine(COPIED);
            backUp(production, "production");
            tool("restore", "--data-dir=" + dir.resolve("drill"), "--initial-cluster-token=drill")
                    .succeeded();
            backUpAndStop("drill", "drill");
            // Its heartbeat, which is otherwise due within a minute, shows that it has outlived the
            // restore. Without one, the drill looks exactly like the successor of a lost cluster.
            production.stop();
        }
        CommandRun run = tool("get", "key");
        assertThat(run.stdout()).doesNotContain("drill");
        assertThat(run.stderr()).contains("--history");
    }

    @Test
    void secondRestoreRefusesRevisionsThatClientsHaveSeen() {
        backUpAndStop("m1", "first");
        String history = tool("get", "key").stderr().strip().replaceAll("(?s).* of history ", "");
        String[] bump = {"--bump-revision=1000000", "--mark-compacted", "--history=" + history};
        tool("restore", bump[0], bump[1], bump[2], "--data-dir=" + dir.resolve("m2")).succeeded();
        backUpAndStop("m2", "seen");
        CommandRun again =
                tool("restore", bump[0], bump[1], bump[2], "--data-dir=" + dir.resolve("m3"));
        assertThat(again.stderr())
                .contains("clients have already seen 1000003", "--bump-revision 3000000");
        assertThat(dir.resolve("m3/member")).doesNotExist();
        tool(
                        "restore",
                        "--bump-revision=3000000",
                        bump[1],
                        bump[2],
                        "--data-dir=" + dir.resolve("m3"))
                .succeeded();
    }

    @Test
    void historyGoesOnThroughACrash() {
        try (ServerProcess member = start("m1", "--backup-interval=1h")) {
            member.awaitLine(COPIED);
            put(member, "not-uploaded");
            put(member, "overwritten");
            member.kill();
        }
        try (ServerProcess member = start("m1")) {
            backUp(member, "after");
            assertThat(metric(member.endpoint(), "plinth_backup_histories_total")).isZero();
            member.stop();
        }
        assertThat(tool("get", "--to-revision=2", "key").stdout()).isEqualTo("key\nnot-uploaded\n");
    }

    /** A copy of the data directory may run too, and must not write to the same folder. */
    @Test
    void eachRestartWritesToItsOwnFolder() throws IOException {
        backUpAndStop("m1", "first");
        for (int restarts = 1; restarts <= 4; restarts++) {
            try (ServerProcess member = start("m1")) {
                backUp(member, "again");
                member.stop();
            }
            assertThat(folders()).hasSize(1 + restarts);
        }
    }

    @Test
    void smallMemberLeadsBesideThreeDaysOfPieces() throws IOException {
        backUpAndStop("m1", "old");
        tool("restore", "--data-dir=" + dir.resolve("m2")).succeeded();
        Path changes = folders().getFirst().resolve("changes");
        // The member only lists them, so empty files do.
        long now = System.currentTimeMillis();
        int count = 78 * 3600;
        for (int i = 0; i < count; i++) {
            long millis = now - 1000L * (count - i);
            Files.createFile(
                    changes.resolve(moment(i + 1, millis + 1000) + "_" + moment(i, millis)));
        }
        try (ServerProcess member =
                ServerProcess.plinthIn(
                        Map.of("PLINTH_JAVA_OPTS", "-XX:MaxRAM=256m"),
                        dir.resolve("m2"),
                        "--backup-url=" + url())) {
            member.awaitLine(COPIED);
            backUp(member, "new");
        }
    }

    private static String moment(long number, long millis) {
        return String.format(
                Locale.ROOT, "%019d-%08x-%d-%d", 1000 + number, number, 100 + number, millis);
    }

    @Test
    void backupFromBeforeTheEncryptionIsIntact() throws IOException {
        Path key = Files.writeString(dir.resolve("key"), "5a".repeat(32));
        backUpAndStop("m1", "plain");
        backUpAndStop("m1", "encrypted", "--backup-key-file=" + key);
        CommandRun run = tool("verify", "--key-file=" + key);
        assertThat(run.exitCode()).as("%s", run).isZero();
    }
}
