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
 * compaction and defragmentation. Any thread that does not have the apply lock.
 */
final class Flusher {
    private final Backend backend;
    private final Database database;
    private final Generations generations;
    private final SmallBuckets buckets;
    private final ReentrantLock flushLock = new ReentrantLock();

    /** Always taken before the flush lock. */
    private final ReentrantLock checkpointLock = new ReentrantLock();

    private volatile long durableConsistentIndex;

    private volatile LongConsumer checkpointListener = index -> {};

    // Guarded by the flush lock; the volatile one is also read without it.
    private long flushedIndex;

    private volatile boolean isCheckpointWanted;

    /**
     * The changes of a flush that has failed, for example because the disk was full for a moment.
     * The next flush must write them first: they are no longer among the new changes, but its
     * consistent index covers them. Guarded by the flush lock.
     */
    private @Nullable FlushBatch unfinished;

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

    int flush() {
        flushLock.lock();
        try {
            return flushLocked();
        } finally {
            flushLock.unlock();
        }
    }

    ReadTransaction flushedRead() {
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
            FlushBatch failed = unfinished;
            int operations = failed == null ? 0 : write(failed);
            FlushBatch batch = backend.seal();
            return batch == null ? operations : operations + write(batch);
        } catch (DatabaseException.Corrupted e) {
            backend.stopWriting(e);
            throw e;
        }
    }

    private int write(FlushBatch batch) {
        Check.that(
                batch.index >= flushedIndex,
                "a flush up to entry %d follows one up to entry %d",
                batch.index,
                flushedIndex);
        unfinished = batch;
        batch.commit(database);
        flushedIndex = batch.index;
        wantCheckpoint();
        generations.publish(database);
        buckets.flushed();
        backend.revisions().drop(batch.segments.length);
        unfinished = null;
        for (RevisionSegment segment : batch.segments) {
            backend.indexSupport().count(segment.entriesUpTo(Long.MAX_VALUE - 1), segment.bytes());
        }
        var _ = backend.revisions().closeUnreadFiles();
        // Never 0, which would mean that nothing was flushed.
        return Math.max(batch.operations, 1);
    }

    void rewriteRevisions(Consumer<WriteTransaction> change) {
        flushLock.lock();
        try {
            if (backend.isAbandoned() || backend.damage() != null) {
                backend.requireUndamaged();
                throw new IllegalStateException("an entry has failed, so the file must not change");
            }
            try (WriteTransaction write = database.beginWrite()) {
                change.accept(write);
                write.commit();
            }
            wantCheckpoint();
            generations.publish(database);
        } finally {
            flushLock.unlock();
        }
    }

    /** Runs one commit of a defragmentation, which only moves pages. */
    <T> T rearrange(Supplier<T> step) {
        flushLock.lock();
        try {
            T done = step.get();
            wantCheckpoint();
            generations.publish(database);
            return done;
        } finally {
            flushLock.unlock();
        }
    }

    private void wantCheckpoint() {
        isCheckpointWanted = true;
        backend.committer().endRest();
    }

    /** Whether {@link #expireChecks} has anything to do. Any thread. */
    boolean hasChecks() {
        return database.savesChecksums() && database.hasChecks();
    }

    /** Makes readers compare each page with its checksum again at its next use. Any thread. */
    void expireChecks() {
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
                isCheckpointWanted = backend.revisions().closeUnreadFiles();
                generations.closeUnread();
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

    void onCheckpoint(LongConsumer listener) {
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
                        // Also after an error, so that another start in this process can open it.
                        generations.close();
                        backend.revisions().closeFiles();
                        isClosed = true;
                        // Another thread may still be sending a copy that this one has begun.
                        database.closeAfterReaders();
                    }
                }
            } finally {
                flushLock.unlock();
            }
        } finally {
            checkpointLock.unlock();
        }
    }
}
