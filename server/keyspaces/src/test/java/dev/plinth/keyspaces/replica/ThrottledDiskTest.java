package dev.plinth.keyspaces.replica;

import static dev.plinth.keyspaces.replica.ThrottledDisk.PIECE_BYTES;
import static dev.plinth.keyspaces.replica.ThrottledDisk.PIECE_NANOS_MAX;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.KeyValueEncoder;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ThrottledDiskTest {
    private final List<Long> pauses = new ArrayList<>();
    private final Device device = new Device();
    private long nanos;
    private final Disk disk =
            new ThrottledDisk(device, TestClock.ofNanos(() -> nanos), pauses::add);
    @TempDir private Path folder;

    /** Finds the most that any file has written without a sync. */
    private final class Device extends ForwardingDisk {
        long syncNanos;
        long burstBytes;

        Device() {
            super(new LinuxDisk());
        }

        @Override
        public DiskFile open(Path path, int mode, OpenFlag... flags) throws IOException {
            return new ForwardingFile(super.open(path, mode, flags)) {
                private long unsyncedBytes;

                @Override
                public void pwrite(MemorySegment source, long position) throws IOException {
                    super.pwrite(source, position);
                    count(source);
                }

                @Override
                public void pwritev(List<MemorySegment> sources, long position) throws IOException {
                    super.pwritev(sources, position);
                    sources.forEach(this::count);
                }

                private void count(MemorySegment source) {
                    unsyncedBytes += source.byteSize();
                    burstBytes = Math.max(burstBytes, unsyncedBytes);
                }

                @Override
                public void fdatasync() throws IOException {
                    super.fdatasync();
                    unsyncedBytes = 0;
                    nanos += syncNanos;
                }
            };
        }
    }

    /** Writes random bytes in two uneven parts, and compares the file with them. */
    private void write(int length) throws IOException {
        byte[] bytes = new byte[length];
        new Random(1).nextBytes(bytes);
        Path path = folder.resolve("file");
        try (Arena arena = Arena.ofConfined();
                DiskFile file = disk.open(path, Disk.OWNER_FILE, OpenFlag.WRITE, OpenFlag.CREATE)) {
            MemorySegment all = arena.allocateFrom(ValueLayout.JAVA_BYTE, bytes);
            file.pwritev(List.of(all.asSlice(0, 1000), all.asSlice(1000)), 0);
        }
        assertThat(Files.readAllBytes(path)).isEqualTo(bytes);
    }

    @Test
    void eachPieceIsSyncedAndFollowedByAnEqualPause() throws IOException {
        device.syncNanos = 1000;
        write(2 * PIECE_BYTES + 5);
        assertThat(device.burstBytes).isEqualTo(PIECE_BYTES);
        assertThat(pauses).containsExactly(1000L, 1000L);
    }

    @Test
    void aSlowDiskGetsShorterPausesOrNone() throws IOException {
        device.syncNanos = PIECE_NANOS_MAX - 7;
        write(PIECE_BYTES);
        device.syncNanos = PIECE_NANOS_MAX;
        write(PIECE_BYTES);
        assertThat(pauses).containsExactly(7L);
    }

    @Test
    void anInterruptEndsTheWriting() {
        Thread.currentThread().interrupt();
        try {
            assertThatThrownBy(() -> write(2 * PIECE_BYTES))
                    .isInstanceOf(InterruptedIOException.class);
        } finally {
            var _ = Thread.interrupted();
        }
    }

    @Test
    void theFounderOfAKeyspaceWritesItsSnapshotInPieces() throws Exception {
        Path file = folder.resolve("snapshot");
        try (Database database =
                Database.open(new LinuxDisk(), file, Options.etcd().withInitialMapBytes(1 << 20))) {
            database.update(change -> {
                Bucket keys = change.createBucket(SchemaBucket.KEY.nameBytes());
                byte[] key = {'k'};
                byte[] value = new byte[4 * PIECE_BYTES];
                byte[] pair = new byte[KeyValueEncoder.size(key, 2, 2, 1, value, 0)];
                KeyValueEncoder.write(pair, 0, key, 2, 2, 1, value, 0);
                keys.put(ByteBuffer.allocate(17).putLong(2).put((byte) '_').array(), pair);
            });
        }
        byte[] checksum = SavedSnapshot.sha256().digest(Files.readAllBytes(file));
        Files.write(file, checksum, StandardOpenOption.APPEND);
        Keyspace copy = TestHost.keyspace("copy", 1, 0, 0);
        try (TestHost host =
                new TestHost(device, folder.resolve("data"), new ConcurrentHashMap<>())) {
            device.burstBytes = 0;
            host.replicas.createFounderFiles(copy, 1, file);
            assertThat(Files.size(host.replicas.directory(copy).resolve("member/snap/db")))
                    .isGreaterThan(4 * PIECE_BYTES);
        }
        assertThat(device.burstBytes).isLessThanOrEqualTo(2 * PIECE_BYTES);
    }
}
