package dev.plinth.mvcc.backend;

import dev.plinth.mvcc.buffer.RevisionBuffer;
import dev.plinth.mvcc.buffer.RevisionSegment;
import dev.plinth.mvcc.codec.Bytes;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.mvcc.reclaim.Epochs;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.OnlineShrink;
import dev.plinth.pagestore.PageScrub;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Stats;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Disk;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Stores etcd's buckets in the database file, with a write buffer in front, like etcd's own {@code
 * backend}.
 *
 * <p>The apply loop applies raft's committed entries, and its changes are visible immediately. They
 * reach the page store, which manages the file, in batches (a <em>flush</em>) and become durable at
 * a <em>checkpoint</em>. Both happen on the committer's thread. Until then, only the write-ahead
 * log makes acknowledged entries durable, so the log must keep everything after {@link
 * #durableConsistentIndex}.
 *
 * <p><b>The most important guarantee:</b> the effects of a raft entry and the <em>consistent
 * index</em>, which says up to which entry the file is complete, are always in the same page-store
 * transaction. Therefore, every change that belongs to an entry happens between {@link #beginEntry}
 * and {@link #endEntry}, with the apply lock held. A flush takes that lock before it takes the
 * changes, so it only sees complete entries.
 *
 * <p><b>Reading while a flush moves data.</b> A reader loads three things in this order: the
 * published revision, the segments of the write buffer, and the <em>generation</em>, a read
 * transaction on the result of the last flush. The flush first publishes the new generation, then
 * drops the segments. So if data is no longer in the segments that a reader loaded, the generation
 * that it loads next has it. A reader first <em>pins an epoch</em> in {@link Epochs}, which
 * announces that it is reading. Old generations are closed once their last reader has unpinned.
 */
public final class Backend implements AutoCloseable {

    /**
     * If the write buffer exceeds this many times {@link BackendOptions#flushBytes}, the apply
     * thread does a flush itself.
     */
    private static final int BUFFERED_FLUSHES_MAX = 32;

    private final BackendOptions options;
    private final Epochs epochs = new Epochs();
    private final RevisionBuffer revisions = new RevisionBuffer();
    private final ReentrantLock applyLock = new ReentrantLock();

    /** All buckets except {@code key}, with their changes that are not flushed yet. */
    private final SmallBuckets smallBuckets;

    private final Flusher flusher;
    private final Committer committer;

    private final Database database;
    private final OnlineDefragmentation defragmentation;
    private final Generations generations;
    private final IndexSupport indexSupport;
    private volatile long consistentIndex;
    private volatile long consistentTerm;

    // Guarded by the apply lock.
    private boolean inEntry;

    /** Whether an entry has failed; see {@link #abandonEntry}. Also read without the lock. */
    private volatile boolean hasAbandonedChanges;

    /** Why nothing more is written to the file; see {@link #damage}. Also used without the lock. */
    private volatile DatabaseException.@Nullable Corrupted damage;

    private long applyingIndex;
    private long applyingTerm;

    /** Whether an entry has ended since the last flush took the changes. */
    private boolean hasConsistentIndexMoved;

    private volatile @Nullable ChangeListener listener;
    private volatile LongSupplier bufferBytesMax = this::usualBufferBytesMax;

    /** Number of operations since the last flush began. A hint for the committer. */
    private final AtomicInteger pendingOperations = new AtomicInteger();

    private Backend(Database database, BackendOptions options, Generation generation) {
        this.database = database;
        this.options = options;
        this.generations = new Generations(epochs, generation);
        this.smallBuckets = new SmallBuckets(epochs, generations);
        this.consistentIndex = metaLong(MetaKeys.consistentIndex());
        this.consistentTerm = metaLong(MetaKeys.term());
        this.flusher = new Flusher(this, database, generations, smallBuckets);
        this.defragmentation =
                new OnlineDefragmentation(
                        this, new OnlineShrink(database, OnlineDefragmentation.TRUNCATE_BYTES_MAX));
        this.committer = new Committer(this, options);
        this.indexSupport = new IndexSupport(this, database, options);
    }

    /**
     * How to open the page store for a backend: with etcd's settings, but durable at checkpoints.
     */
    public static Options databaseOptions() {
        return Options.etcd().withDurability(Durability.AT_CHECKPOINT);
    }

    /**
     * The method {@code databaseOptions()} of release 0.1.0. Java cannot overload by return type,
     * so the build step {@code OldMethods} gives this method that name in the class file.
     */
    @SuppressWarnings("deprecation")
    static dev.plinth.pagestore.Options old$databaseOptions() {
        return dev.plinth.pagestore.Options.of(databaseOptions());
    }

    /**
     * Takes over a database that was opened with {@link #databaseOptions}, and creates missing
     * buckets. {@link #close} closes it.
     *
     * @throws StoreCorruptedException if the content is not etcd's
     */
    public static Backend open(Database database, BackendOptions options) {
        try (ReadTransaction read = database.beginRead()) {
            boolean complete =
                    Arrays.stream(SchemaBucket.values())
                            .allMatch(bucket -> read.bucket(bucket.nameBytes()) != null);
            if (!complete) {
                createBuckets(database);
            }
        }
        Generation generation = new Generation(database.beginRead());
        try {
            return new Backend(database, options, generation);
        } catch (RuntimeException e) {
            generation.close();
            throw e;
        }
    }

    private static void createBuckets(Database database) {
        try (WriteTransaction write = database.beginWrite()) {
            for (SchemaBucket bucket : SchemaBucket.values()) {
                write.createBucketIfMissing(bucket.nameBytes());
            }
            write.commit();
        }
    }

    private long metaLong(byte[] key) {
        byte[] value = get(SchemaBucket.META, key);
        if (value == null) {
            return 0;
        }
        if (value.length != 8) {
            throw new StoreCorruptedException(
                    String.format(
                            Locale.ROOT,
                            "bucket meta, %s: expected 8 bytes, found %d",
                            new String(key, StandardCharsets.US_ASCII),
                            value.length));
        }
        return Bytes.getLong(value, 0);
    }

    // --- the apply loop ---

    /**
     * Starts applying a raft entry. Changes until {@link #endEntry} belong to it.
     *
     * @param index must be greater than the previous one
     */
    public void beginEntry(long index, long term) {
        if (isBufferFull() && !applyLock.isHeldByCurrentThread()) {
            flush();
        }
        applyLock.lock();
        if (hasAbandonedChanges) {
            applyLock.unlock();
            throw new IllegalStateException("an earlier entry has failed");
        }
        if (inEntry || index <= consistentIndex) {
            applyLock.unlock();
            throw new IllegalStateException(
                    String.format(
                            Locale.ROOT,
                            "entry %d begins after entry %d%s",
                            index,
                            consistentIndex,
                            inEntry ? ", within another" : ""));
        }
        inEntry = true;
        applyingIndex = index;
        applyingTerm = term;
    }

    /** Whether the next {@link #beginEntry} will flush first. */
    public boolean isBufferFull() {
        return revisions.bufferedBytes() > bufferBytesMax.getAsLong();
    }

    /**
     * The size of the write buffer at which the apply loop flushes, unless {@link #limitBuffer} has
     * set another one.
     */
    public long usualBufferBytesMax() {
        return BUFFERED_FLUSHES_MAX * options.flushBytes();
    }

    /**
     * Sets the size of the write buffer at which the apply loop flushes. The supplier is asked
     * before each entry.
     */
    public void limitBuffer(LongSupplier bytesMax) {
        bufferBytesMax = bytesMax;
    }

    /**
     * Keeps the file from getting ahead of the write-ahead log, for a caller that applies entries
     * before it has stored them. Before each flush writes, it calls {@code await} with the index of
     * its last entry, without the apply lock. That call must return only when the log has stored
     * this entry. If it throws, so does the flush, and the next flush tries again.
     */
    public void awaitLogWith(LongConsumer await) {
        flusher.awaitLogWith(await);
    }

    /**
     * Limits the memory for applying and flushing one transaction, however much it changes. Each
     * time its changes take {@code bytes} of heap, they <em>spill</em>: they move to a scratch
     * file, which has no name and is gone after their flush. Call this once, before the first
     * write.
     *
     * <p>If that file cannot be written, the change throws {@link DatabaseException.Failed}, and
     * the caller must {@linkplain #abandonEntry abandon its entry}. If the flush of such a
     * transaction fails, the database accepts no more writes.
     *
     * @param path the file's name while it is created. A crash may leave an empty file there
     * @param bytes from 1 to 1 GiB
     */
    public void spillTo(Disk disk, Path path, int bytes) {
        if (bytes < 1 || bytes > 1 << 30) {
            throw new IllegalArgumentException("cannot spill after " + bytes + " bytes");
        }
        revisions.enableSpilling(disk, path, bytes, epochs);
    }

    /**
     * Takes the apply lock for a few small entries, so that {@link #beginEntry} neither waits nor
     * flushes. Returns false, without the lock, if a wait or a flush would be needed. Otherwise,
     * call {@link #endMaintenance} after the entries to release the lock.
     */
    public boolean tryBeginEntries() {
        return !isBufferFull() && !applyLock.hasQueuedThreads() && applyLock.tryLock();
    }

    /** Ends the entry. The consistent index is now the entry's index, even if nothing changed. */
    public void endEntry() {
        requireApplyLock();
        consistentIndex = applyingIndex;
        if (applyingTerm > 0) {
            consistentTerm = applyingTerm;
        }
        hasConsistentIndexMoved = true;
        committer.onOperationBuffered(pendingOperations.incrementAndGet());
        inEntry = false;
        applyLock.unlock();
    }

    /**
     * Ends an entry that could not be applied completely. The file keeps the state before this
     * entry: nothing is flushed any more, because the changes of the entry cannot be taken back. A
     * later start can then apply it again.
     */
    public void abandonEntry() {
        requireApplyLock();
        hasAbandonedChanges = true;
        inEntry = false;
        applyLock.unlock();
    }

    /**
     * Returns the error that has stopped all writing to the file: an entry or a flush needed a
     * damaged page. Null if there is none. Reads still work, but everything that needs a flush
     * throws this exception. Any thread.
     */
    public DatabaseException.@Nullable Corrupted damage() {
        return damage;
    }

    /** Sets {@link #damage}. If an entry has failed, call this before {@link #abandonEntry}. */
    public void stopWriting(DatabaseException.Corrupted cause) {
        if (damage == null) {
            damage = cause;
        }
    }

    /**
     * Throws {@link #damage}, if there is any. Waits for the current entry, which may just be
     * failing.
     */
    public void requireUndamaged() {
        applyLock.lock();
        try {
            DatabaseException.Corrupted found = damage;
            if (found != null) {
                throw found;
            }
        } finally {
            applyLock.unlock();
        }
    }

    /**
     * Takes the apply lock for <em>maintenance</em>: changes that do not advance the consistent
     * index. Calls can be nested, also within an entry.
     */
    public void beginMaintenance() {
        applyLock.lock();
    }

    /** Whether a thread is waiting to begin an entry, maintenance or a flush. */
    public boolean isApplyLockAwaited() {
        return applyLock.hasQueuedThreads();
    }

    /** Ends the changes started by {@link #beginMaintenance}. */
    public void endMaintenance() {
        applyLock.unlock();
    }

    /**
     * Ends changes started by {@link #beginMaintenance} that are not complete. As after {@link
     * #abandonEntry}, nothing is written to the file any more.
     */
    public void abandonMaintenance() {
        requireApplyLock();
        hasAbandonedChanges = true;
        applyLock.unlock();
    }

    /**
     * The value of a key, or null. Includes changes that are not flushed yet. Not for bucket {@code
     * key}.
     */
    public byte @Nullable [] get(SchemaBucket bucket, byte[] key) {
        applyLock.lock();
        try {
            return smallBuckets.get(bucket, key);
        } finally {
            applyLock.unlock();
        }
    }

    /**
     * Writes a pair. Only within an entry or maintenance, and not for bucket {@code key}. Do not
     * change the arrays afterwards.
     */
    public void put(SchemaBucket bucket, byte[] key, byte[] value) {
        requireApplyLock();
        smallBuckets.put(bucket, key, value);
        committer.onOperationBuffered(pendingOperations.incrementAndGet());
        if (listener != null) {
            listener.changed(bucket, key, value);
        }
    }

    /** Deletes a key. Only within an entry or maintenance, and not for bucket {@code key}. */
    public void delete(SchemaBucket bucket, byte[] key) {
        requireApplyLock();
        smallBuckets.delete(bucket, key);
        committer.onOperationBuffered(pendingOperations.incrementAndGet());
        if (listener != null) {
            listener.changed(bucket, key, null);
        }
    }

    /** Sets who is told about each {@link #put} and {@link #delete}. */
    public void onChange(ChangeListener newListener) {
        applyLock.lock();
        try {
            listener = newListener;
        } finally {
            applyLock.unlock();
        }
    }

    void beforeCheckpoint() {
        ChangeListener currentListener = listener;
        if (currentListener != null) {
            currentListener.beforeCheckpoint();
        }
    }

    /**
     * Visits the changes of revision {@code main} in order. Call this only within the entry that
     * has created that revision.
     */
    public void visitRevision(long main, ChangeListener.Revisions visitor) {
        requireApplyLock();
        RevisionSegment[] segments = revisions.segments();
        int first = segments.length - 1;
        // Go back to the segment with the first change of the revision.
        while (!segments[first].startsAtOrBefore(main, /* sub= */ 0)) {
            first--;
        }
        for (int i = first; i < segments.length; i++) {
            RevisionSegment segment = segments[i];
            int end = segment.entryCountUpTo(main);
            for (int entry = segment.firstEntryFrom(main); entry < end; entry++) {
                visitor.visit(
                        main,
                        segment.subRevision(entry, main),
                        segment.isTombstone(entry),
                        segment.memory(entry),
                        segment.offset(entry),
                        segment.length(entry));
            }
        }
    }

    /** Index of the raft entry that is being applied. Call this only within that entry. */
    public long applyingIndex() {
        requireApplyLock();
        return applyingIndex;
    }

    /**
     * Visits all of a bucket's pairs in key order, including changes that are not flushed yet. Not
     * for bucket {@code key}.
     */
    public void forEach(SchemaBucket bucket, BiConsumer<byte[], byte[]> action) {
        applyLock.lock();
        try {
            smallBuckets.content(bucket).forEach(action);
        } finally {
            applyLock.unlock();
        }
    }

    /** Index of the last applied entry, in memory; 0 if there is none. Any thread. */
    public long consistentIndex() {
        return consistentIndex;
    }

    /** Term of {@link #consistentIndex}; 0 if the file does not say. Any thread. */
    public long consistentTerm() {
        return consistentTerm;
    }

    private void requireNotInEntry() {
        if (applyLock.isHeldByCurrentThread()) {
            throw new IllegalStateException("flush called within an entry");
        }
    }

    private void requireApplyLock() {
        if (!applyLock.isHeldByCurrentThread()) {
            throw new IllegalStateException("change outside of an entry");
        }
    }

    // --- for the KeyValueStore ("the store") ---

    /** The write buffer of bucket {@code key}. For the store. */
    public RevisionBuffer revisions() {
        return revisions;
    }

    /** What the store needs to save its key index beside this database. */
    public IndexSupport indexSupport() {
        return indexSupport;
    }

    /** Tracks the readers of this backend and its index. For the store. */
    public Epochs epochs() {
        return epochs;
    }

    /** The newest generation. Load it after the write buffer's segments, with an epoch pinned. */
    public Generation generation() {
        return generations.newest();
    }

    /**
     * Whether the database was opened with the options of release 0.1.0.
     *
     * @deprecated only for the store
     */
    @Deprecated(since = "0.2.0")
    public boolean hasOldCaller() {
        return database.hasOldCaller();
    }

    /** Call this after appending a revision to the buffer. */
    public void revisionAppended() {
        committer.onOperationBuffered(pendingOperations.incrementAndGet());
    }

    // --- the committer's thread ---

    /**
     * Lets the committer sleep for minutes while nobody reads or writes. The thread that drives the
     * committer must then register with {@link Committer#onWork} to be woken.
     */
    public void restWhenIdle() {
        // A read caches the result of verifying a page's checksum. The committer has to expire
        // these results, so the first verification must wake it.
        database.onFirstCheck(committer::endRest);
        committer.allowRest();
    }

    /** See {@link Database#oldestPageLoad}. Any thread. */
    public long oldestPageLoad() {
        return database.oldestPageLoad();
    }

    /** Frees the buffers that large flushes have allocated and kept for reuse. Any thread. */
    public void shrinkBuffers() {
        database.shrinkBuffers();
    }

    /** Returns the committer, which does flushes and checkpoints when they are due. */
    public Committer committer() {
        return committer;
    }

    /**
     * Does a flush on the calling thread. Afterwards, all complete entries are in the page store,
     * but not durable yet.
     *
     * <p>Do not call this within an entry or maintenance: a thread with the apply lock must not
     * wait for a flush.
     *
     * @return number of flushed operations
     */
    public int flush() {
        requireNotInEntry();
        return flusher.flush();
    }

    /**
     * Takes the changes of all complete entries for a flush. Returns null if there are none, or if
     * an entry was abandoned.
     */
    @Nullable FlushBatch takeFlushBatch() {
        applyLock.lock();
        try {
            // Throw instead of returning null, or a snapshot or a hash of the file would silently
            // lack acknowledged writes.
            requireUndamaged();
            if (hasAbandonedChanges) {
                return null;
            }
            RevisionSegment[] segments = revisions.seal();
            if (segments.length == 0 && !smallBuckets.isChanged() && !hasConsistentIndexMoved) {
                return null;
            }
            FlushBatch batch =
                    new FlushBatch(
                            segments,
                            smallBuckets.seal(),
                            consistentIndex,
                            consistentTerm,
                            pendingOperations.getAndSet(0));
            hasConsistentIndexMoved = false;
            return batch;
        } finally {
            applyLock.unlock();
        }
    }

    static Bucket bucket(WriteTransaction write, SchemaBucket bucket) {
        Bucket found = write.bucket(bucket.nameBytes());
        if (found == null) {
            throw new StoreCorruptedException("bucket " + bucket.bucketName() + " is missing");
        }
        return found;
    }

    /**
     * Changes bucket {@code key} directly, in a separate page-store transaction. Compactions use
     * this. The consistent index stays the same.
     *
     * @throws IllegalStateException after {@link #abandonEntry}, because the record that the
     *     compaction was accepted may not have reached the file
     */
    public void rewriteRevisions(Consumer<WriteTransaction> change) {
        flusher.rewriteRevisions(change);
    }

    /**
     * Creates a check that reads the file from the device, bypassing the page cache, while it is in
     * use. After the backend is closed, the check throws {@link
     * dev.plinth.pagestore.error.DatabaseException.NotOpen}.
     */
    public PageScrub pageScrub(Disk disk) {
        return new PageScrub(disk, database);
    }

    /**
     * Returns free pages to the file system while reads and writes continue. A second caller waits
     * for the first. This makes no copy, so it works on a full disk, and a crash loses nothing and
     * leaves nothing behind. Pages that a {@link BackendSnapshot} still needs stay.
     *
     * @return false if the backend was closed before the end
     * @throws dev.plinth.pagestore.error.DatabaseException if the file cannot be written; the
     *     member must stop
     */
    public boolean defragment() {
        return defragment(() -> {});
    }

    /**
     * Like {@link #defragment()}.
     *
     * @param betweenSteps may wait briefly, to leave the processor and the disk to others
     */
    public boolean defragment(Runnable betweenSteps) {
        requireNotInEntry();
        return defragmentation.run(betweenSteps);
    }

    Flusher flusher() {
        return flusher;
    }

    boolean hasAbandonedChanges() {
        return hasAbandonedChanges;
    }

    int pendingOperations() {
        return pendingOperations.get();
    }

    /** Flushes everything and makes it durable, on the calling thread (etcd's ForceCommit). */
    public void forceCommit() {
        flush();
        flusher.checkpoint();
    }

    // --- any thread ---

    /**
     * The consistent index of the last checkpoint. Log entries up to this index are no longer
     * needed.
     */
    public long durableConsistentIndex() {
        return flusher.durableConsistentIndex();
    }

    /** Sets a callback that receives {@link #durableConsistentIndex} after each checkpoint. */
    public void onCheckpoint(LongConsumer listener) {
        flusher.setCheckpointListener(listener);
    }

    /** Size of the database up to its last allocated page, as etcd reports it. */
    public long sizeBytes() {
        return generations.newest().transaction().sizeBytes();
    }

    /** {@link #sizeBytes} without free pages. */
    public long sizeInUseBytes() {
        return database.stats().inUseBytes();
    }

    /**
     * {@link #sizeInUseBytes} without the pages that only readers or the last checkpoint still
     * need. Only a later write frees such pages, and a full database may never get another write.
     */
    public long sizeOfContentBytes() {
        Stats stats = database.stats();
        return stats.inUseBytes() - stats.pendingPages() * stats.pageSize();
    }

    /** Total time spent merging small pages since the file was opened. */
    public long rebalanceNanos() {
        return database.stats().writes().rebalanceNanos();
    }

    /** Number of open read transactions in the page store. */
    public int openReadTransactions() {
        return database.stats().openReadTransactions();
    }

    /** Number of bytes in the write buffer that are not flushed yet. */
    public long bufferedBytes() {
        return revisions.bufferedBytes();
    }

    /** The part of {@link #bufferedBytes} that has not {@linkplain #spillTo spilled}. */
    public long bufferedHeapBytes() {
        return revisions.heapBytes();
    }

    /**
     * Flushes, then opens a read transaction of the page store. The caller must close it. Suited
     * for long scans, because it pins nothing but pages.
     */
    public ReadTransaction flushedRead() {
        requireNotInEntry();
        return flusher.flushAndBeginRead();
    }

    /**
     * Flushes, then returns a consistent copy of the whole file. The copy keeps one version of the
     * pages in use.
     */
    public BackendSnapshot snapshot() {
        return new BackendSnapshot(flushedRead());
    }

    /**
     * Flushes, then computes CRC-32C over all buckets (Maintenance.Hash), as an unsigned 32-bit
     * number.
     */
    public long hash() {
        try (ReadTransaction read = flushedRead()) {
            return BackendHash.of(read);
        }
    }

    /** Ends a running defragmentation early, waits for that, and allows no further one. */
    public void stopDefragmentation() {
        defragmentation.stop();
    }

    /**
     * Stops a running defragmentation after its current step, does a last flush and checkpoint, and
     * closes the file. Waits for all readers first, because the mapping must not disappear while
     * they use it.
     *
     * <p>If the last flush fails, this closes the file and then throws the error. Closing again
     * does nothing.
     *
     * @throws IllegalStateException if views are still open and none was closed for ten seconds.
     *     Nothing is closed then, and the call can be repeated
     */
    @Override
    public void close() {
        defragmentation.stop();
        epochs.advance();
        flusher.close();
    }
}
