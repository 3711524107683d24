package dev.plinth.tools.util;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.cli.Console;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.catalog.CatalogRows;
import dev.plinth.keyspaces.catalog.StoredCatalog;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.options.Options;
import dev.plinth.raft.HardState;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.DirectoryFence;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.RestoredDatabase;
import dev.plinth.server.state.storage.WalEntryLog;
import dev.plinth.server.state.storage.WalFiles;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.walio.Replay;
import dev.plinth.walio.SnapshotMark;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.zip.GZIPOutputStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class SnapshotRestoreTest {
    @TempDir Path folder;

    private final ByteArrayOutputStream errors = new ByteArrayOutputStream();

    /** A database that needs more than one buffer, and its checksum. */
    private byte[] snapshot;

    @BeforeEach
    void save() throws Exception {
        Path file = folder.resolve("snapshot.db");
        try (Database database = Database.open(new LinuxDisk(), file, Options.defaults())) {
            database.update(change ->
                    change.createBucket(SchemaBucket.KEY.nameBytes())
                            .put(RevisionKey.encode(7, 0, false), new byte[1 << 20]));
        }
        Files.write(
                file,
                MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(file)),
                StandardOpenOption.APPEND);
        snapshot = Files.readAllBytes(file);
    }

    private int restore(String words) {
        return util("snapshot restore " + words);
    }

    private int util(String words) {
        return UtilTool.run(
                new LinuxDisk(),
                new SystemClock(),
                folder,
                Console.of(InputStream.nullInputStream(), new ByteArrayOutputStream(), errors),
                List.of(words.split(" ")));
    }

    private DataDir dataDir(String name) {
        return new DataDir(new LinuxDisk(), folder.resolve(name), null, new CapturedLog().log());
    }

    private void assertOnlyMarked(String name) {
        assertThat(folder.resolve(name).toFile().list()).containsExactly("restore.unfinished");
        assertThatThrownBy(dataDir(name)::wasUsedBefore)
                .hasMessageContainingAll("has not finished", "repeat its command", "starts empty");
    }

    private String errors() {
        return errors.toString(StandardCharsets.UTF_8);
    }

    private byte[] packed(String format, int files) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (OutputStream out =
                format.equals("gzip") ? new GZIPOutputStream(bytes) : new ZipOutputStream(bytes)) {
            for (int i = 0; i < files; i++) {
                if (out instanceof ZipOutputStream zip) {
                    zip.putNextEntry(new ZipEntry("snapshots/" + i));
                }
                out.write(snapshot);
            }
        }
        return bytes.toByteArray();
    }

    /** The first one exceeds the largest revision, the second one would lead back. */
    @ParameterizedTest
    @ValueSource(strings = {"9223372036854775807", "18446744073709551615"})
    void revisionsOutsideTheRangeAreRejected(String bump) {
        int code = restore("snapshot.db --data-dir=data --mark-compacted --bump-revision=" + bump);

        assertThat(errors()).contains("--bump-revision must be");
        assertThat(code).isEqualTo(ToolFailure.BAD_ARGUMENTS);
        assertOnlyMarked("data");
    }

    @Test
    void bumpCountsFromTheCompactionIfThatHasRemovedTheLastRevisions() throws IOException {
        try (Database database =
                Database.open(new LinuxDisk(), folder.resolve("short.db"), Options.defaults())) {
            database.update(change -> {
                change.createBucket(SchemaBucket.KEY.nameBytes())
                        .put(RevisionKey.encode(7, 0, false), new byte[0]);
                change.createBucket(SchemaBucket.META.nameBytes())
                        .put(MetaKeys.scheduledCompactRevision(), RevisionKey.encode(50, 0, false));
            });
        }

        int code =
                restore(
                        "short.db --data-dir=data --skip-hash-check --mark-compacted --bump-revision=10");

        assertThat(code).as(this::errors).isZero();
        assertThat(errors()).contains("\"new-latest-revision\": 60}");
    }

    @ParameterizedTest
    @ValueSource(strings = {"gzip", "zip"})
    void packedSnapshotIsRestoredOntoFreshVolumes(String format) throws IOException {
        Files.write(folder.resolve("packed"), packed(format, 1));
        Files.createDirectories(folder.resolve("data/lost+found"));
        Files.createDirectories(folder.resolve("log/lost+found"));

        assertThat(restore("packed --data-dir=data --wal-dir=log")).as(this::errors).isZero();
        assertThat(folder.resolve("data/member/snap/db")).isRegularFile();
        assertThat(
                        Replay.read(new LinuxDisk(), folder.resolve("log"), SnapshotMark.START)
                                .entries())
                .hasSize(1);

        assertThat(restore("packed --data-dir=data")).isNotZero();
        assertThat(restore("packed --data-dir=other --wal-dir=log")).isNotZero();
        assertThat(folder.resolve("data/member/snap/db")).isRegularFile();
        assertThat(folder.resolve("log")).isDirectoryContaining("glob:**.wal");
    }

    @Test
    void killedRestoreCanBeRepeated_butNotBesideOneThatRuns() throws IOException {
        Path log = folder.resolve("log");
        assertThat(restore("snapshot.db --data-dir=data --wal-dir=log")).isZero();
        // What a kill just before the end leaves.
        Path mark = Files.writeString(folder.resolve("data/restore.unfinished"), log.toString());

        try (FileChannel running = FileChannel.open(mark, StandardOpenOption.WRITE)) {
            var _ = running.lock();
            assertThat(restore("snapshot.db --data-dir=data --wal-dir=log")).isOne();
        }
        assertThat(restore("snapshot.db --data-dir=data")).isOne();
        assertThat(errors()).contains("another restore is writing", "give the same --wal-dir");

        assertThat(restore("snapshot.db --data-dir=data --wal-dir=log")).as(this::errors).isZero();
        assertThat(folder.resolve("data").toFile().list()).containsExactly("member");
    }

    /** The old member need not have had the {@code --wal-dir} that the restore has. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void killedRestoreKeepsAMemberThatTheOperatorHasPutBack(boolean hasWalDir) throws IOException {
        Path data = folder.resolve("data");
        Path member = data.resolve("member");
        Files.createDirectories(member.resolve("snap"));
        Files.write(member.resolve("snap/db"), snapshot);
        try (WriteAheadLog log =
                WriteAheadLog.create(
                        new LinuxDisk(),
                        new SystemClock(),
                        member.resolve("wal"),
                        new byte[1],
                        WalOptions.defaults())) {
            WalEntryLog entries = new WalEntryLog(log, WalFiles.wireForm(CompatVersion.V3_7));
            entries.saveState(new HardState(2, 1, 0));
            entries.sync();
        }
        Files.writeString(
                data.resolve("restore.unfinished"),
                hasWalDir ? folder.resolve("log").toString() : "member/wal");

        assertThat(restore("snapshot.db --data-dir=data" + (hasWalDir ? " --wal-dir=log" : "")))
                .isOne();

        assertThat(member.resolve("snap/db")).hasBinaryContent(snapshot);
        assertThat(member.resolve("wal")).isDirectoryContaining("glob:**.wal");
        assertThat(errors()).contains(member.resolve("wal") + " has a log");
    }

    @Test
    void memberThatIsPutBackAfterAFailedRestoreStarts_andIsNotOverwritten() throws Exception {
        assertThat(restore("snapshot.db --data-dir=old")).isZero();
        Files.writeString(folder.resolve("text.db"), "not a snapshot");
        assertThat(restore("text.db --data-dir=data")).isOne();
        Files.move(folder.resolve("old/member"), folder.resolve("data/member"));

        assertThat(restore("snapshot.db --data-dir=data")).isOne();

        assertThat(errors()).contains("not empty");
        assertThat(dataDir("data").wasUsedBefore()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "snapshot restore none.db --data-dir=a.etcd",
                "snapshot restore --data-dir a.etcd",
                "snapshot restore snapshot.db --bump-revision=x --data-dir a.etcd",
                "snapshot restore snapshot.db --no-such-flag --name=a",
                "snapshot restore snapshot.db --name=a",
                "snapshot restore snapshot.db --data-dir=a.etcd --wal-dir=snapshot.db/log",
                "backup restore --data-dir=a.etcd",
                "backup restore --data-dir=a.etcd --from=nonsense"
            })
    void failureMarksTheDirectory_unlessItHoldsAMember(String words) throws Exception {
        assertThat(util(words)).isNotZero();
        assertOnlyMarked("a.etcd");

        assertThat(restore("snapshot.db --data-dir=a.etcd")).as(this::errors).isZero();
        assertThat(util(words)).isNotZero();
        assertThat(folder.resolve("a.etcd").toFile().list()).containsExactly("member");
    }

    @Test
    void directoryWithOtherFilesIsMarked_andTheyStay() throws IOException {
        Path notes = Files.createDirectories(folder.resolve("data")).resolve("notes");
        Files.createFile(notes);

        assertThat(restore("snapshot.db --data-dir=data")).isOne();
        assertThat(restore("snapshot.db --data-dir=data")).isOne();

        Files.delete(notes);
        assertOnlyMarked("data");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "snapshot restore",
                "snapshot restore --hlep",
                "snapshot restore snapshot.db --data-dir=data --help",
                "backup restore --from=nonsense --output=out.db"
            })
    void commandThatMeansNoDirectoryMarksNone(String words) {
        var _ = util(words);

        assertThat(folder.toFile().listFiles(File::isDirectory)).isEmpty();
    }

    /** Without the marker, a member would start with an empty store. */
    @Test
    void killedRestoreStaysUnfinishedIfTheNextAttemptFails() throws IOException {
        Path data = Files.createDirectory(folder.resolve("data"));
        Path mark = Files.createFile(data.resolve("restore.unfinished"));
        Files.writeString(folder.resolve("text.db"), "not a snapshot");

        assertThat(restore("text.db --data-dir=data --wal-dir=log")).isOne();
        assertThat(mark).exists();

        assertThat(restore("snapshot.db --data-dir=data --wal-dir=log")).as(this::errors).isZero();
        assertThat(data.toFile().list()).containsExactly("member");
    }

    @Test
    void copyOfAMembersDatabaseGetsAWarning_whereverItIs() throws IOException {
        assertThat(restore("snapshot.db --data-dir=old --skip-hash-check")).isZero();
        assertThat(errors()).doesNotContain("Warning");
        snapshot = Files.readAllBytes(folder.resolve("old/member/snap/db"));
        Files.write(folder.resolve("copy.gz"), packed("gzip", 1));

        assertThat(restore("copy.gz --data-dir=a --skip-hash-check")).isZero();
        assertThat(errors()).contains("without its log. It ends at revision 7.");
        assertThat(restore("old/member/snap/db --data-dir=b --skip-hash-check")).isZero();
        assertThat(errors()).contains("the log has 0 later entries");
    }

    @Test
    void operatorCanCloseTheMainStore_whichChangesTheClusterId() {
        assertThat(restore("snapshot.db --data-dir=data --main-client-name=admin,ops")).isZero();

        assertThat(errors())
                .contains("the main store admits only client names admin, ops\n", "as cluster ");
    }

    @Test
    void stateFromBeforeTheTenantsOfTheOldDirectoryNeedsADecision() throws IOException {
        Files.createDirectories(folder.resolve("a.old/keyspaces/shop.2e"));
        assertThat(restore("snapshot.db --data-dir=a")).as("without names").isZero();

        Files.createDirectories(folder.resolve("data.old/keyspaces/shop.2e"));
        Files.createFile(folder.resolve("data.old/proxy"));
        assertThat(restore("snapshot.db --data-dir=data")).isOne();
        assertThat(errors()).contains("data.old", "--main-client-name", "--main-admit-all");
        assertThat(folder.resolve("data").toFile().list()).containsExactly("restore.unfinished");
        assertThat(restore("snapshot.db --data-dir=data --main-client-name=a")).isZero();
        assertThat(restore("snapshot.db --data-dir=dat --main-admit-all")).isZero();
        assertThat(restore("snapshot.db --data-dir=b --main-admit-all --main-client-name=a"))
                .isNotZero();
    }

    @Test
    void prefixQuotasOfTheOldDirectoryNeedNoDecision() throws IOException {
        Files.createDirectory(folder.resolve("data.old"));
        MarkFile mark = MarkFile.blockingOlderPrograms(new LinuxDisk(), dataDir("data.old"));
        new DirectoryFence(mark, Runnable::run, new CapturedLog().log())
                .keepWhile(DirectoryFence.Reason.PREFIX_QUOTAS, () -> true);

        assertThat(mark.path()).exists();
        assertThat(restore("snapshot.db --data-dir=data")).isZero();
    }

    /** Scripts wait for etcdutl's last line. */
    @Test
    void defragmentationOfTheRestoredMemberLogsItsEnd() throws IOException {
        assertThat(restore("snapshot.db --data-dir=data")).isZero();

        assertThat(util("defrag --data-dir=data")).isZero();

        long size = Files.size(DatabaseCommands.databaseFile(folder.resolve("data")));
        assertThat(errors())
                .containsSubsequence(
                        "\tdefragmenting\t",
                        "\tfinished defragmenting directory\t",
                        "\"current-db-size-bytes\": " + size + ",");
    }

    @Test
    void restoredClusterHasNoPauseOfTheAutopilot() throws IOException {
        byte[] cluster = SchemaBucket.CLUSTER.nameBytes();
        try (Database paused =
                Database.open(new LinuxDisk(), folder.resolve("paused.db"), Options.defaults())) {
            paused.update(change -> {
                change.createBucket(SchemaBucket.KEY.nameBytes());
                change.createBucket(cluster).put(AlarmStore.pauseKey(), new byte[1]);
            });
        }

        assertThat(restore("paused.db --data-dir=data --skip-hash-check"))
                .as(this::errors)
                .isZero();
        try (Database restored =
                Database.open(
                        new LinuxDisk(),
                        folder.resolve("data/member/snap/db"),
                        Options.defaults())) {
            boolean isPaused =
                    restored.view(read ->
                            Objects.requireNonNull(read.bucket(cluster)).get(AlarmStore.pauseKey())
                                    != null);
            assertThat(isPaused).isFalse();
        }
    }

    @Test
    void closedMainStoreStaysClosedWithALowerVersion() throws Exception {
        try (Database closed =
                        Database.open(
                                new LinuxDisk(), folder.resolve("closed.db"), Options.defaults());
                WriteTransaction change = closed.beginWrite()) {
            RestoredDatabase.keepOnlyContent(change, "3.7.0");
            Bucket cluster = change.createBucketIfMissing(SchemaBucket.CLUSTER.nameBytes());
            cluster.put("downgrade".getBytes(StandardCharsets.UTF_8), new byte[1]);
            // Format 1, no port, no server name, client name "a", only listed, older ones refused.
            cluster.put(
                    (CatalogRows.PREFIX + "main").getBytes(StandardCharsets.UTF_8),
                    new byte[] {1, 0, 0, 1, 1, 'a', 1, 1});
            change.commit();
        }

        assertThat(restore("closed.db --data-dir=data --skip-hash-check --compat-version=3.5"))
                .as(this::errors)
                .isZero();

        assertThat(errors()).contains("the main store admits only client name a\n");
        try (Database restored =
                        Database.open(
                                new LinuxDisk(),
                                folder.resolve("data/member/snap/db"),
                                Options.defaults());
                WriteTransaction change = restored.beginWrite()) {
            assertThat(StoredCatalog.read(change.root()).access().mainAdmitsOnlyListed()).isTrue();
            assertThat(RestoredDatabase.clusterVersion(change)).isNull();
            Bucket cluster = change.createBucketIfMissing(SchemaBucket.CLUSTER.nameBytes());
            assertThat(cluster.get("downgrade".getBytes(StandardCharsets.UTF_8))).isNull();
        }
    }

    @Test
    void failureNamesItsCauseAndLeavesOnlyTheMarker() throws IOException {
        byte[] gzip = packed("gzip", 1);
        requireFailure(
                Arrays.copyOf(gzip, gzip.length / 2), "bad is a damaged or incomplete archive");
        requireFailure(
                Arrays.copyOf(packed("zip", 1), 100), "bad is a damaged or incomplete archive");
        requireFailure(packed("zip", 2), "has 2 files");
        requireFailure(HexFormat.of().parseHex("28b52ffd00"), "compressed with zstd");
        requireFailure(new byte[0], "snapshot missing hash");
        snapshot[snapshot.length - 1] ^= 1;
        requireFailure(packed("gzip", 1), "expected sha256");
    }

    private void requireFailure(byte[] file, String cause) throws IOException {
        Files.write(folder.resolve("bad"), file);
        Path lost = Files.createDirectories(folder.resolve("volume/lost+found"));
        for (String target :
                List.of("--data-dir=new/data --wal-dir=new/logs/log", "--data-dir=volume")) {
            errors.reset();
            assertThat(restore("bad " + target)).isOne();
            assertThat(errors()).contains(cause);
        }
        assertOnlyMarked("new/data");
        assertThat(folder.resolve("new/logs")).doesNotExist();
        Files.delete(lost);
        assertOnlyMarked("volume");
    }
}
