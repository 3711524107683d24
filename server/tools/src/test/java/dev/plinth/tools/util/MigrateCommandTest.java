package dev.plinth.tools.util;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.DowngradeVersionTestRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.cli.Console;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Options;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.HardState;
import dev.plinth.walio.SnapshotMark;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MigrateCommandTest {
    private final LinuxDisk disk = new LinuxDisk();

    @TempDir private Path folder = Path.of("");

    /** Creates a member of 3.7 without snapshot files. Its only entry needs 3.6. */
    private void createMember(boolean hasSnapshotRecord) throws IOException {
        Path file = Files.createDirectories(folder.resolve("member/snap")).resolve("db");
        try (Database database = Database.open(disk, file, Options.defaults())) {
            database.update(change ->
                    change.createBucket(SchemaBucket.META.nameBytes())
                            .put(MetaKeys.storageVersion(), "3.7.0".getBytes(UTF_8)));
        }
        byte[] request =
                InternalRaftRequest.newBuilder()
                        .setDowngradeVersionTest(DowngradeVersionTestRequest.getDefaultInstance())
                        .build()
                        .toByteArray();
        byte[] entry = Entry.of(1, 1, EntryType.NORMAL, Bytes.wrap(request)).toBytes();
        WalOptions small =
                WalOptions.defaults().withSegmentBytes(1 << 16).withBackgroundFiller(false);
        try (WriteAheadLog log =
                WriteAheadLog.create(
                        disk,
                        new SystemClock(),
                        folder.resolve("member/wal"),
                        new byte[0],
                        small)) {
            log.appendEntry(1, entry, 0, entry.length);
            log.appendState(new HardState(1, 0, 1).toBytes());
            if (hasSnapshotRecord) {
                log.appendSnapshot(new SnapshotMark(1, 1, new byte[] {8, 1}));
            }
            log.commit();
        }
    }

    private String migrate(int code, String target, boolean isForced) {
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        Console console = Console.of(InputStream.nullInputStream(), output, output);
        List<String> words =
                List.of(
                        "migrate",
                        "--data-dir=.",
                        "--target-version=" + target,
                        "--force=" + isForced);
        assertThat(UtilTool.run(disk, new SystemClock(), folder, console, words))
                .as("%s", output)
                .isEqualTo(code);
        return output.toString(UTF_8);
    }

    @Test
    void aNewerEntryPreventsTheDowngrade() throws IOException {
        createMember(false);
        assertThat(migrate(1, "3.5", false)).contains("WAL contains newer entries");
    }

    @Test
    void entriesBeforeTheLogsLastSnapshotRecordDoNotCount() throws IOException {
        createMember(true);
        assertThat(migrate(0, "3.5", false)).contains("updated storage version");
    }

    @Test
    void messagesNameVersionsAsEtcdutlDoes() throws IOException {
        createMember(false);
        assertThat(migrate(128, "3.a", false))
                .contains("target version: strconv.ParseInt: parsing \"a\": invalid syntax");
        assertThat(migrate(0, "3.7", false)).contains("up-to-date\t{\"storage-version\": \"3.7\"}");
        assertThat(migrate(0, "3.6", false)).contains("{\"new-storage-version\": \"3.6.0\"}");
        assertThat(migrate(0, "3.8", true))
                .contains("set storage version\t{\"storage-version\": \"3.8\"}");
    }
}
