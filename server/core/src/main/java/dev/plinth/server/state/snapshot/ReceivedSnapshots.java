package dev.plinth.server.state.snapshot;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.options.Options;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.memory.DiskQuota;
import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.apply.V2DataGuard;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.cluster.RaftMembers;
import dev.plinth.server.state.cluster.V2Store;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.snap.SnapshotDirectory;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Stores the databases that arrive as snapshots from a leader, until one replaces this member's
 * own.
 *
 * <pre>
 *  snap/tmpN           while it is being received; the next start deletes unfinished ones
 *  snap/INDEX.snap.db  complete and durable; 16 hex digits
 *  snap/db             once raft has accepted it and the log has recorded that
 * </pre>
 */
public final class ReceivedSnapshots implements SnapshotSink {
    /**
     * We write dirty pages to the device in steps, so that the final sync has little to do. The
     * steps are small, so that a sync of the log on the same disk never waits for long.
     */
    private static final long WRITEBACK_BYTES = 512 << 10;

    /**
     * Only this much of a database stays in the page cache. The rest would evict the pages that the
     * member still serves, and filling new memory is slower than reusing the same few pages, above
     * all in a virtual machine.
     */
    static final int CACHED_BYTES = 64 << 20;

    private final Disk disk;
    private final Path folder;
    private final Log log;
    private final Clock clock;
    private final Histogram syncSeconds;
    private final Histogram totalSeconds;
    private final AtomicLong transfersBegun = new AtomicLong();
    private volatile Supplier<DiskQuota> diskQuota = () -> DiskQuota.UNLIMITED;

    public ReceivedSnapshots(Disk disk, Path folder, Log log, Metrics metrics, Clock clock) {
        this.disk = disk;
        this.folder = folder;
        this.log = log;
        this.clock = clock;
        syncSeconds =
                metrics.histogram(
                        "etcd_snap_db_fsync_duration_seconds",
                        "The latency distributions of fsyncing .snap.db file",
                        Buckets.SYNC_SECONDS);
        totalSeconds =
                metrics.histogram(
                        "etcd_snap_db_save_total_duration_seconds",
                        "The total latency distributions of v3 snapshot save",
                        Buckets.doubling(0.1, 10));
    }

    /**
     * Sets the disk quota. A transfer that exceeds it fails, rather than take the disk space that
     * other stores (keyspaces) need.
     */
    public void setDiskQuota(Supplier<DiskQuota> newQuota) {
        diskQuota = newQuota;
    }

    public Path path(long index) {
        return folder.resolve("%016x.snap.db".formatted(index));
    }

    public boolean has(long index) throws IOException {
        return disk.exists(path(index));
    }

    /** Whether the folder contains the database of any snapshot. */
    public boolean hasAny() throws IOException {
        return disk.list(folder).stream().anyMatch(name -> name.endsWith(".snap.db"));
    }

    /** Durably replaces the member's database with the one for the snapshot at an index. */
    public void install(long index, Path database) throws IOException {
        disk.rename(path(index), database);
        disk.syncDirectory(folder);
    }

    /**
     * Deletes the received databases whose index is below {@code appliedIndex}. Raft only accepts a
     * snapshot ahead of the committed entries, so these will never be installed. Any thread may
     * call this.
     *
     * @param appliedIndex the last entry that the member has applied
     */
    public void removeBelow(long appliedIndex) throws IOException {
        SnapshotDirectory.removeDatabasesBelow(disk, folder, appliedIndex);
    }

    @Override
    public IncomingDatabase begin(SnapshotMetadata snapshot) throws IOException {
        Path temporary = folder.resolve("tmp" + transfersBegun.incrementAndGet());
        log.info(
                "receiving database snapshot",
                "snapshot-index",
                snapshot.index(),
                "incoming-snapshot-index",
                snapshot.index(),
                "path",
                temporary.toString());
        return new IncomingFile(
                snapshot.index(),
                temporary,
                disk.open(
                        temporary,
                        Disk.OWNER_FILE,
                        OpenFlag.READ,
                        OpenFlag.WRITE,
                        OpenFlag.CREATE,
                        OpenFlag.TRUNCATE));
    }

    private final class IncomingFile implements IncomingDatabase {
        private final long announcedIndex;
        private final Path temporary;
        private final DiskFile file;
        private final ByteBuffer buffer =
                ByteBuffer.allocateDirect(256 << 10).order(ByteOrder.LITTLE_ENDIAN);
        private final long begunNanos = clock.monotonicNanos();
        private long writtenBytes;

        /** The offset up to which the kernel was told to write the file to the device. */
        private long writebackStartedUpTo;

        /** The offset up to which the kernel has written the file to the device. */
        private long writebackEndedUpTo;

        IncomingFile(long announcedIndex, Path temporary, DiskFile file) {
            this.announcedIndex = announcedIndex;
            this.temporary = temporary;
            this.file = file;
        }

        @Override
        public void write(ByteBuffer bytes) throws IOException {
            while (bytes.hasRemaining()) {
                int taken = Math.min(bytes.remaining(), buffer.remaining());
                buffer.put(bytes.slice(bytes.position(), taken));
                bytes.position(bytes.position() + taken);
                if (!buffer.hasRemaining()) {
                    flush();
                }
            }
        }

        private void flush() throws IOException {
            if (!diskQuota.get().mayReceiveSnapshot(announcedIndex, writtenBytes)) {
                throw new IOException(
                        temporary + ": the rest of the disk is kept for the other stores");
            }
            buffer.flip();
            if (buffer.hasRemaining()) {
                file.pwrite(MemorySegment.ofBuffer(buffer), writtenBytes);
                writtenBytes += buffer.limit();
            }
            buffer.clear();
            if (writtenBytes - writebackStartedUpTo >= WRITEBACK_BYTES) {
                file.startWriteback(writebackStartedUpTo, writtenBytes - writebackStartedUpTo);
                // Wait until the previous step has reached the device. This slows down a sender
                // that is faster than the device.
                if (writebackStartedUpTo > writebackEndedUpTo) {
                    file.awaitWriteback(
                            writebackEndedUpTo, writebackStartedUpTo - writebackEndedUpTo);
                    if (writebackEndedUpTo >= CACHED_BYTES) {
                        file.dropCache(
                                writebackEndedUpTo, writebackStartedUpTo - writebackEndedUpTo);
                    }
                    writebackEndedUpTo = writebackStartedUpTo;
                }
                writebackStartedUpTo = writtenBytes;
            }
        }

        @Override
        public Snapshot persist(Snapshot announced) throws IOException {
            flush();
            long syncStartNanos = clock.monotonicNanos();
            file.fsync();
            syncSeconds.observeNanos(clock.monotonicNanos() - syncStartNanos);
            file.close();
            Snapshot actual;
            try {
                actual = actualSnapshot(announced);
            } catch (IOException | RuntimeException e) {
                throw new IOException(
                        "not a database at index " + announced.index() + ": " + e.getMessage(), e);
            }
            disk.rename(temporary, path(actual.index()));
            disk.syncDirectory(folder);
            long nanos = clock.monotonicNanos() - begunNanos;
            totalSeconds.observeNanos(nanos);
            log.info(
                    "saved database snapshot to disk",
                    "path",
                    path(actual.index()),
                    "bytes",
                    writtenBytes,
                    "size",
                    ByteSizes.text(writtenBytes));
            log.info(
                    "received and saved database snapshot",
                    "snapshot-index",
                    actual.index(),
                    "bytes",
                    writtenBytes,
                    "incoming-snapshot-index",
                    actual.index(),
                    "incoming-snapshot-size-bytes",
                    writtenBytes,
                    "incoming-snapshot-size",
                    ByteSizes.text(writtenBytes),
                    "download-took",
                    GoDuration.format(nanos));
            return actual;
        }

        /**
         * Returns the snapshot that the received database really holds, which may be newer than
         * announced. Throws if it is older. This is checked now, because installing the database
         * later cannot be undone.
         */
        private Snapshot actualSnapshot(Snapshot announced) throws IOException {
            long index = consistentIndex();
            if (index == announced.index()) {
                return announced;
            }
            Snapshot newer = index > announced.index() ? describeNewer(index, announced) : null;
            if (newer == null) {
                throw new IOException("its consistent index is " + index);
            }
            // A snapshot's data is etcd's V2 store, and describeNewer() puts only the members into
            // it. If the announced store also has keys of the V2 API, keep that store, so that the
            // check before the installation still finds those keys.
            Bytes v2Store = announced.data();
            boolean hasV2Data =
                    v2Store != null && V2DataGuard.firstDataPath(v2Store.toArray()) != null;
            return hasV2Data ? new Snapshot(v2Store, newer.metadata()) : newer;
        }

        private long consistentIndex() throws IOException {
            try (Database database =
                            Database.open(
                                    disk,
                                    temporary,
                                    // We only read two pages, so there is no need for a large
                                    // mapping or for loading the file.
                                    Options.etcd()
                                            .withReadOnly(true)
                                            .withInitialMapBytes(0)
                                            .withPopulate(false));
                    ReadTransaction read = database.beginRead()) {
                if (read.sizeBytes() > writtenBytes) {
                    throw new IOException(
                            String.format(
                                    Locale.ROOT,
                                    "received %d of %d bytes",
                                    writtenBytes,
                                    read.sizeBytes()));
                }
                Bucket meta = read.bucket(SchemaBucket.META.nameBytes());
                ByteView value = new ByteView();
                return meta != null && meta.get(MetaKeys.consistentIndex(), value)
                        ? ByteBuffer.wrap(value.toByteArray()).getLong()
                        : 0;
            }
        }

        /**
         * Describes a database that is newer than announced. Returns null if it does not contain
         * the term of its last entry. Everything in a database is committed, so raft may start from
         * any index that a database has.
         */
        private @Nullable Snapshot describeNewer(long index, Snapshot announced) {
            try (Backend backend =
                    Backend.open(
                            Database.open(
                                    disk,
                                    temporary,
                                    Backend.databaseOptions()
                                            .withInitialMapBytes(0)
                                            .withPopulate(false)),
                            BackendOptions.DEFAULT)) {
                long term = backend.consistentTerm();
                if (term == 0) {
                    return null;
                }
                ClusterView members =
                        RaftMembers.inNewerDatabase(Membership.readStored(backend), announced);
                return new Snapshot(
                        Bytes.utf8(V2Store.write(members)),
                        new SnapshotMetadata(members.confState(), index, term));
            }
        }

        @Override
        public void discard() {
            try {
                file.close();
                disk.unlink(temporary);
            } catch (IOException e) {
                log.warn(
                        "cannot remove unfinished snapshot",
                        "path",
                        temporary.toString(),
                        "error",
                        e.getMessage());
            }
        }
    }
}
