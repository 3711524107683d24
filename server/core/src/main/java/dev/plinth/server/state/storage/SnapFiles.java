package dev.plinth.server.state.storage;

import dev.plinth.mvcc.codec.Bytes;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.WireForm;
import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.LogTruncator;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.snap.SnapshotDirectory;
import dev.plinth.walio.snap.SnapshotFile;
import dev.plinth.walio.snap.SnapshotFileException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.util.zip.CRC32C;

/**
 * Writes {@code .snap} files, from which etcd 3.6 and older start. It also renames damaged ones, so
 * that etcd ignores them.
 *
 * <pre>
 *  TERM-INDEX.snap   (both 16 hex digits)
 *  its content, a protobuf message (tag in hex, then the field):
 *  08 crc            crc32c of the data, varint
 *  12 length data    raftpb.Snapshot: membership as V2-store JSON, metadata
 * </pre>
 *
 * <p>Unlike etcd, it writes to a temporary file and renames it. So a file with its final name is
 * always complete. Each temporary file has a unique name. etcd ignores such files, and the next
 * start deletes them.
 */
public final class SnapFiles implements LogTruncator.SnapshotFiles {
    private static final String SUFFIX = ".snap";
    private static final int CRC_TAG = 0x08;
    private static final int DATA_TAG = 0x12;
    private static final int VARINT_BYTES_MAX = 10;

    private final Disk disk;
    private final Path folder;
    private final WireForm form;
    private final Clock clock;
    private final Histogram marshallingSeconds;
    private final Histogram syncSeconds;
    private final Histogram totalSeconds;

    public SnapFiles(Disk disk, Path folder, WireForm form, Clock clock, Metrics metrics) {
        this.disk = disk;
        this.folder = folder;
        this.form = form;
        this.clock = clock;
        marshallingSeconds =
                metrics.histogram(
                        "etcd_debugging_snap_save_marshalling_duration_seconds",
                        "The marshalling cost distributions of save called by snapshot.",
                        Buckets.SYNC_SECONDS);
        syncSeconds =
                metrics.histogram(
                        "etcd_snap_fsync_duration_seconds",
                        "The latency distributions of fsync called by snap.",
                        Buckets.SYNC_SECONDS);
        totalSeconds =
                metrics.histogram(
                        "etcd_debugging_snap_save_total_duration_seconds",
                        "The total latency distributions of save called by snapshot.",
                        Buckets.SYNC_SECONDS);
    }

    @Override
    public void save(Snapshot snapshot) throws IOException {
        long start = clock.monotonicNanos();
        byte[] data = snapshot.toBytes(form);
        marshallingSeconds.observeNanos(clock.monotonicNanos() - start);
        byte[] head = new byte[2 + 2 * VARINT_BYTES_MAX];
        CRC32C crc = new CRC32C();
        crc.update(data);
        int at = 0;
        head[at++] = CRC_TAG;
        at = Bytes.putVarint(head, at, crc.getValue());
        head[at++] = DATA_TAG;
        at = Bytes.putVarint(head, at, data.length);
        String name = name(snapshot.term(), snapshot.index());
        Path temporary = folder.resolve("tmp-" + name);
        try (DiskFile file =
                        disk.open(
                                temporary,
                                // Readable by all, as in etcd. The file only describes the members.
                                0644,
                                OpenFlag.WRITE,
                                OpenFlag.CREATE,
                                OpenFlag.TRUNCATE);
                Arena arena = Arena.ofConfined()) {
            MemorySegment content = arena.allocate(at + data.length);
            MemorySegment.copy(head, 0, content, ValueLayout.JAVA_BYTE, 0, at);
            MemorySegment.copy(data, 0, content, ValueLayout.JAVA_BYTE, at, data.length);
            file.pwrite(content, 0);
            long syncStart = clock.monotonicNanos();
            file.fsync();
            syncSeconds.observeNanos(clock.monotonicNanos() - syncStart);
        }
        disk.rename(temporary, folder.resolve(name + SUFFIX));
        disk.syncDirectory(folder);
        totalSeconds.observeNanos(clock.monotonicNanos() - start);
    }

    @Override
    public boolean has(long term, long index) {
        try {
            return disk.exists(folder.resolve(fileName(term, index)));
        } catch (IOException e) {
            throw new UncheckedIOException("snapshot file: " + e.getMessage(), e);
        }
    }

    /**
     * Renames files to {@code NAME.broken} if they are damaged or contain another snapshot than
     * their name says. Otherwise, etcd 3.6 and older would start from them.
     */
    public static void setBrokenAside(Disk disk, Path folder, Log log) throws IOException {
        for (String name : disk.list(folder)) {
            if (!name.endsWith(SUFFIX)) {
                continue;
            }
            Path path = folder.resolve(name);
            String finding;
            try {
                SnapshotFile file = SnapshotDirectory.read(disk, path);
                String expectedName = fileName(file.term(), file.index());
                if (name.equals(expectedName)) {
                    continue;
                }
                finding = "it holds the content of " + expectedName;
            } catch (SnapshotFileException e) {
                finding = e.getMessage();
            }
            Path broken = folder.resolve(name + ".broken");
            log.warn(
                    "renaming a broken snapshot file; the next snapshot replaces it",
                    "path",
                    path.toString(),
                    "broken-path",
                    broken.toString(),
                    "error",
                    finding);
            disk.rename(path, broken);
            disk.syncDirectory(folder);
        }
    }

    static String fileName(long term, long index) {
        return name(term, index) + SUFFIX;
    }

    private static String name(long term, long index) {
        return "%016x-%016x".formatted(term, index);
    }
}
