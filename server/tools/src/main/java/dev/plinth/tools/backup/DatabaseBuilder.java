package dev.plinth.tools.backup;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.OfflineDefragmentation;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.restore.BackupReplay;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Builds a new database file from a continuous backup. {@link BackupReplay} reads the backup, and
 * passes each row, which is a key and a value of a bucket, to this class.
 *
 * <p>A compaction arrives only as its scheduled revision in the bucket {@code meta}. To delete the
 * compacted history, this class opens a store on the file, which finishes the compaction as it
 * would after a crash. The store must first index all keys, so this happens only when the file has
 * doubled, and at the end.
 */
public final class DatabaseBuilder implements BackupReplay.Receiver, AutoCloseable {
    private static final double PAGE_FILL_SHARE = 0.9;
    private static final long COMPACT_BYTES_MIN = 512L << 20;
    private static final StoreOptions AT_FULL_SPEED =
            new StoreOptions(
                    /* compactionBatchLimit= */ 1000,
                    /* compactionPauseNanos= */ 0,
                    /* restoreBytesMax= */ 64 << 20);

    private final Disk disk;
    private final Path file;
    private final Options options;
    private final Map<SchemaBucket, Bucket> buckets = new HashMap<>();
    private @Nullable Database database;
    private @Nullable WriteTransaction transaction;
    private long compactAtBytes = COMPACT_BYTES_MIN;
    private boolean hasFreePages;

    /**
     * @param file must not exist, or be empty
     */
    public DatabaseBuilder(Disk disk, Path file) {
        this(disk, file, Backend.databaseOptions().withPopulate(false));
    }

    /** Creates a builder that opens the file with these options. */
    public DatabaseBuilder(Disk disk, Path file, Options options) {
        this.disk = disk;
        this.file = file;
        this.options = options;
    }

    @Override
    public void reset() throws IOException {
        close();
        Files.deleteIfExists(file);
    }

    @Override
    public void row(SchemaBucket bucket, MemorySegment key, @Nullable MemorySegment value) {
        if (value == null) {
            bucket(bucket).delete(key);
        } else {
            bucket(bucket).put(key, value);
        }
    }

    /**
     * Returns a bucket of the open write transaction. Begins a transaction first if there is none.
     */
    private Bucket bucket(SchemaBucket wanted) {
        if (transaction == null) {
            transaction = database().beginWrite();
            for (SchemaBucket each : SchemaBucket.values()) {
                Bucket bucket = transaction.createBucketIfMissing(each.nameBytes());
                bucket.setFillPercent(PAGE_FILL_SHARE);
                buckets.put(each, bucket);
            }
        }
        return Objects.requireNonNull(buckets.get(wanted));
    }

    private Database database() {
        if (database == null) {
            database = Database.open(disk, file, options);
        }
        return database;
    }

    /**
     * Commits the rows so far. The replay calls this after each object of the backup. A compaction
     * is only possible if {@code isConsistent}, which means that the rows form a state that the
     * cluster had.
     */
    @Override
    public void endOfObject(boolean isConsistent) {
        commit();
        if (isConsistent && database().stats().inUseBytes() >= compactAtBytes) {
            compactIfDue();
            compactAtBytes = Math.max(COMPACT_BYTES_MIN, 2 * database().stats().inUseBytes());
        }
    }

    private void commit() {
        if (transaction != null) {
            transaction.commit();
            transaction.close();
            transaction = null;
        }
    }

    /**
     * Records the consistent index, finishes any compaction, makes the file durable and closes it.
     * If a compaction has freed pages, this also defragments the file.
     */
    public void finish(Moment restoredMoment) throws IOException {
        bucket(SchemaBucket.META)
                .put(
                        MetaKeys.consistentIndex(),
                        ByteBuffer.allocate(Long.BYTES).putLong(restoredMoment.index()).array());
        commit();
        compactIfDue();
        database().checkpoint();
        close();
        if (hasFreePages) {
            // Free pages would count against the quota of the new member.
            OfflineDefragmentation.rewrite(disk, file, options, (_, _) -> {});
        }
    }

    private void compactIfDue() {
        if (!database().view(DatabaseBuilder::isCompactionDue)) {
            return;
        }
        hasFreePages = true;
        try (Backend backend = Backend.open(database(), BackendOptions.DEFAULT);
                KeyValueStore store =
                        KeyValueStore.open(
                                backend,
                                Lessor.recover(backend, LessorOptions.DEFAULT),
                                AT_FULL_SPEED)) {
            // The backend now owns the database and closes it. database() will open it again.
            database = null;
            CompletableFuture<Void> done = store.compactionBarrier().toCompletableFuture();
            // The compactor has no thread here, so run its steps on this one.
            while (!done.isDone()) {
                store.compactor().doWork(/* nowNanos= */ 0);
            }
        }
    }

    private static boolean isCompactionDue(ReadTransaction read) {
        Bucket meta = Objects.requireNonNull(read.bucket(SchemaBucket.META.nameBytes()));
        MemorySegment scheduled = meta.get(MetaKeys.scheduledCompactRevision());
        MemorySegment finished = meta.get(MetaKeys.finishedCompactRevision());
        return scheduled != null && (finished == null || scheduled.mismatch(finished) >= 0);
    }

    @Override
    public void close() {
        if (transaction != null) {
            transaction.close();
            transaction = null;
        }
        if (database != null) {
            database.close();
            database = null;
        }
    }
}
