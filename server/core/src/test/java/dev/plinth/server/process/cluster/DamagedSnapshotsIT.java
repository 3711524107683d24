package dev.plinth.server.process.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.HardState;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.WireForm;
import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.storage.SnapFiles;
import dev.plinth.walio.LogEntry;
import dev.plinth.walio.LogState;
import dev.plinth.walio.Replay;
import dev.plinth.walio.SnapshotMark;
import dev.plinth.walio.SnapshotMarks;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Older releases could write two snapshots at once. They may have left an old snapshot record after
 * a newer one in the log, a snapshot file with the content of another one, and a temporary file.
 * Plinth must start on such a directory, and etcd must start on what Plinth leaves.
 */
class DamagedSnapshotsIT {
    private static final String COMPATIBLE = "--compat-version=3.5";
    private static final long OLD_INDEX = 20;
    private static final long LAST_OLD_ENTRY = 40;
    private static final int KEYS = 60;

    private final Disk disk = new LinuxDisk();
    private final SystemClock clock = new SystemClock();
    private final WalOptions options = WalOptions.defaults().withSegmentBytes(1 << 20);

    @TempDir Path dir;

    @Test
    void startsOnFilesDamagedByConcurrentSnapshots() throws IOException {
        try (ServerProcess server = ServerProcess.plinth(dir, COMPATIBLE, "--snapshot-count=50")) {
            for (int i = 0; i < KEYS; i++) {
                put(server, "k" + i);
            }
            server.stop();
        }
        damage();
        try (ServerProcess server = ServerProcess.plinth(dir, COMPATIBLE)) {
            assertThat(count(server)).isEqualTo(KEYS);
            put(server, "after");
            server.stop();
        }
        assertThat(dir.resolve("member/snap/tmp.snap")).doesNotExist();
        try (ServerProcess server = ServerProcess.etcd(dir)) {
            assertThat(count(server)).isEqualTo(KEYS + 1);
            put(server, "by etcd");
            server.stop();
        }
        try (ServerProcess server = ServerProcess.plinth(dir, COMPATIBLE)) {
            assertThat(count(server)).isEqualTo(KEYS + 2);
        }
    }

    /**
     * Writes the log of a follower that had few entries when it got a leader's snapshot, and then
     * recorded an older checkpoint after it.
     */
    private void damage() throws IOException {
        Path wal = dir.resolve("member/wal");
        Path whole = dir.resolve("whole");
        Files.move(wal, whole);
        Replay log = Replay.read(disk, whole, SnapshotMark.START);
        SnapshotMark last = SnapshotMarks.valid(disk, whole).getLast();
        byte[] members = Objects.requireNonNull(last.confState());
        LogState state = log.state().orElseThrow();
        SnapshotMark leaders = new SnapshotMark(log.lastIndex(), state.term(), members);
        try (WriteAheadLog made = WriteAheadLog.create(disk, clock, wal, log.metadata(), options)) {
            for (LogEntry entry : log.entries().subList(0, (int) LAST_OLD_ENTRY)) {
                made.appendEntry(entry.index(), entry.bytes(), 0, entry.bytes().length);
            }
            made.appendState(state(state, LAST_OLD_ENTRY));
            made.appendSnapshot(leaders);
        }
        // A log that is opened from its beginning accepts the old snapshot record.
        try (WriteAheadLog made =
                WriteAheadLog.open(disk, clock, wal, SnapshotMark.START, 0, options)) {
            made.appendSnapshot(new SnapshotMark(OLD_INDEX, state.term(), members));
            made.appendState(state(state, leaders.index()));
        }
        assertThat(wal).isDirectoryContaining(file -> file.toString().endsWith(".wal"));
        breakSnapshotFiles(leaders);
    }

    private static byte[] state(LogState state, long commit) {
        return new HardState(state.term(), state.vote(), commit).toBytes();
    }

    private void breakSnapshotFiles(SnapshotMark leaders) throws IOException {
        Path snap = dir.resolve("member/snap");
        for (String name : disk.list(snap)) {
            if (name.endsWith(".snap")) {
                disk.unlink(snap.resolve(name));
            }
        }
        new SnapFiles(disk, snap, WireForm.V3_5, clock, new Metrics())
                .save(
                        new Snapshot(
                                Bytes.utf8("{}"),
                                new SnapshotMetadata(
                                        ConfState.of(List.of(1L), List.of()),
                                        OLD_INDEX,
                                        leaders.term())));
        String names = "%016x-%016x.snap";
        Path old = snap.resolve(names.formatted(leaders.term(), OLD_INDEX));
        Files.copy(old, snap.resolve("tmp.snap"));
        Files.move(old, snap.resolve(names.formatted(leaders.term(), leaders.index())));
    }

    private static void put(ServerProcess server, String key) {
        String text = Base64.getEncoder().encodeToString(key.getBytes(StandardCharsets.UTF_8));
        assertThat(Http.post(server, "/v3/kv/put", "{\"key\":\"" + text + "\",\"value\":\"eA==\"}"))
                .contains("revision");
    }

    private static long count(ServerProcess server) {
        String response =
                Http.post(
                        server,
                        "/v3/kv/range",
                        "{\"key\":\"AA==\",\"range_end\":\"AA==\",\"count_only\":true}");
        return Long.parseLong(response.replaceAll("(?s).*\"count\":\"(\\d+)\".*", "$1"));
    }
}
