package dev.plinth.mvcc.backend;

import dev.plinth.mvcc.buffer.RevisionSegment;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.walio.io.Check;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Does all writing to the file of a {@link Backend}: flushes, checkpoints, and the commits of
 * compaction and defragmentation. A flush moves buffered changes to the file, and a checkpoint
 * makes them durable. Any thread may call it, unless it holds the backend's apply lock.
 */
final class Flusher {
    private final Backend backend;
    private final Database database;

    /** The states of the file that readers see. Each commit publishes a new one. */
    private final Generations generations;

    private final SmallBuckets buckets;
    private final ReentrantLock flushLock = new ReentrantLock();

    /** Always taken before the flush lock. */
    private final ReentrantLock checkpointLock = new ReentrantLock();

    /** Index of the last raft entry that a checkpoint has made durable. */
    private volatile long durableConsistentIndex;

    private volatile LongConsumer checkpointListener = index -> {};

    /** See {@link Backend#awaitLogWith}. */
    private volatile LongConsumer awaitLog = index -> {};

    /** Index of the last raft entry that is in the file. Guarded by the flush lock. */
    private long flushedIndex;

    /** Written with the flush lock held, and also read without it. */
    private volatile boolean isCheckpointWanted;

    /**
     * The changes of a flush that has failed, for example because the disk was full for a moment.
     * The next flush must write them before its own batch. Otherwise, the file would get a
     * consistent index that covers changes which it lacks. Guarded by the flush lock.
     */
    private @Nullable FlushBatch unfinishedBatch;

    /** Written with the checkpoint lock and the flush lock held. */
    private boolean isClosed;

    Flusher(Backend backend, Database database, Generations generations, SmallBuckets buckets) {
        this.backend = backend;
        this.database = database;
        this.generations = generations;
        this.buckets = buckets;
        this.flushedIndex = backend.consistentIndex();
        this.durableConsistentIndex = flushedIndex;
    }

    /** Moves the changes of all complete entries to the file. Returns the number of operations. */
    int flush() {
        flushLock.lock();
        try {
            return flushLocked();
        } finally {
            flushLock.unlock();
        }
    }

    ReadTransaction flushAndBeginRead() {
        flushLock.lock();
        try {
            flushLocked();
            return database.beginRead();
        } finally {
            flushLock.unlock();
        }
    }

    private int flushLocked() {
        try {
            FlushBatch failed = unfinishedBatch;
            int operations = failed == null ? 0 : write(failed);
            FlushBatch batch = backend.takeFlushBatch(); // takes the buffered changes
            return batch == null ? operations : operations + write(batch);
        } catch (DatabaseException.Corrupted e) {
            backend.stopWriting(e);
            throw e;
        }
    }

    private int write(FlushBatch batch) {
        Check.that(
                batch.consistentIndex >= flushedIndex,
                "a flush up to entry %d follows one up to entry %d",
                batch.consistentIndex,
                flushedIndex);
        unfinishedBatch = batch;
        awaitLog.accept(batch.consistentIndex);
        batch.commit(database);
        flushedIndex = batch.consistentIndex;
        requestCheckpoint();
        // Let readers see the new state of the file before the changes leave the buffers.
        generations.publish(database);
        buckets.dropSealed();
        backend.revisions().drop(batch.segments.length);
        unfinishedBatch = null;
        // A start would have to add these revisions to the saved key index. Count them, because the
        // index is saved again once there are enough. The bound is below Long.MAX_VALUE because
        // entryCountUpTo adds 1 to it.
        for (RevisionSegment segment : batch.segments) {
            backend.indexSupport()
                    .count(segment.entryCountUpTo(Long.MAX_VALUE - 1), segment.pairBytes());
        }
        // Close the scratch files of very large transactions, unless a reader still uses them.
        var _ = backend.revisions().closeUnusedScratchFiles();
        // Never 0, which would mean that nothing was flushed.
        return Math.max(batch.operations, 1);
    }

    /** Runs {@code change} in a transaction of its own, without flushing the write buffer. */
    void rewriteRevisions(Consumer<WriteTransaction> change) {
        flushLock.lock();
        try {
            if (backend.hasAbandonedChanges() || backend.damage() != null) {
                backend.requireUndamaged(); // if damage is the cause, throw that instead
                throw new IllegalStateException("an entry has failed, so the file must not change");
            }
            try (WriteTransaction write = database.beginWrite()) {
                change.accept(write);
                write.commit();
            }
            requestCheckpoint();
            generations.publish(database);
        } finally {
            flushLock.unlock();
        }
    }

    /** Runs one commit of a defragmentation, which only moves pages. */
    <T> T commitPageMoves(Supplier<T> step) {
        flushLock.lock();
        try {
            T result = step.get();
            requestCheckpoint();
            generations.publish(database);
            return result;
        } finally {
            flushLock.unlock();
        }
    }

    private void requestCheckpoint() {
        isCheckpointWanted = true;
        // Wake the thread that makes checkpoints, in case it is idle.
        backend.committer().endRest();
    }

    /**
     * Whether any page has been verified against its checksum, so that {@link #expireVerifications}
     * has something to do. Any thread.
     */
    boolean hasVerifiedPages() {
        return database.savesChecksums() && database.hasChecks();
    }

    /** Makes readers compare each page with its checksum again at its next use. Any thread. */
    void expireVerifications() {
        if (database.savesChecksums()) {
            database.expireChecks();
        }
    }

    /**
     * Writes a few flushed pages to the device ahead of the next checkpoint. Returns whether it
     * did. Any thread.
     */
    boolean writeBehind() {
        if (!checkpointLock.tryLock()) {
            return false;
        }
        try {
            return !isClosed && database.writeBehind();
        } finally {
            checkpointLock.unlock();
        }
    }

    /** Makes flushed data durable. Any thread, but only one at a time. */
    void checkpoint() {
        checkpointLock.lock();
        try {
            long index;
            flushLock.lock();
            try {
                index = flushedIndex;
                // If a scratch file still has a reader, ask for another checkpoint. Nothing else
                // would close that file, which may be large.
                isCheckpointWanted = backend.revisions().closeUnusedScratchFiles();
                generations.closeUnused();
            } finally {
                flushLock.unlock();
            }
            backend.beforeCheckpoint();
            database.checkpoint();
            durableConsistentIndex = index;
        } finally {
            checkpointLock.unlock();
        }
        checkpointListener.accept(durableConsistentIndex);
    }

    /** Whether the file has changed since the last checkpoint began, whoever changed it. */
    boolean isCheckpointWanted() {
        return isCheckpointWanted;
    }

    long durableConsistentIndex() {
        return durableConsistentIndex;
    }

    void awaitLogWith(LongConsumer await) {
        awaitLog = await;
    }

    void setCheckpointListener(LongConsumer listener) {
        checkpointListener = listener;
    }

    /** Does a last flush and closes the file. */
    void close() {
        checkpointLock.lock();
        try {
            flushLock.lock();
            try {
                if (!isClosed) {
                    try {
                        if (backend.damage() == null) {
                            flushLocked();
                        }
                    } finally {
                        // Close the file after an error too, so that this process can open it
                        // again.
                        generations.close();
                        backend.revisions().closeScratchFiles();
                        isClosed = true;
                        closeDatabase();
                    }
                }
            } finally {
                flushLock.unlock();
            }
        } finally {
            checkpointLock.unlock();
        }
    }

    private void closeDatabase() {
        try {
            // Wait even for read transactions that this thread has begun: another thread may still
            // be sending a snapshot from one.
            database.closeAfterReaders();
        } catch (DatabaseException.Corrupted e) {
            // Known damage has already stopped the writes, and its repair must be able to go on.
            if (backend.damage() == null) {
                throw e;
            }
        }
    }
}
