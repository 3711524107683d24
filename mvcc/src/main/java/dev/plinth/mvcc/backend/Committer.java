package dev.plinth.mvcc.backend;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Flushes the write buffer to the page store and makes checkpoints, as {@link BackendOptions} say.
 * One thread drives it. The apply thread only waits for it while it hands over the buffer.
 *
 * <p>To prevent checkpoints from delaying flushes, call {@link #doFlushes} and {@link
 * #doCheckpoints} from two threads instead of {@link #doWork}.
 */
public final class Committer {
    private final Backend backend;
    private final BackendOptions options;
    private long firstPendingNanos;
    private boolean isPending;
    private final AtomicLong flushedBytes = new AtomicLong();
    private long lastCheckpointNanos;
    private boolean hasCheckpointTime;

    Committer(Backend backend, BackendOptions options) {
        this.backend = backend;
        this.options = options;
    }

    /**
     * Does a flush or a checkpoint if one is due.
     *
     * @param nowNanos the monotonic time
     * @return number of flushed operations, plus 1 for each other kind of work; 0 if nothing was
     *     due
     * @throws dev.plinth.pagestore.error.DatabaseException if the file cannot be written; the
     *     member must stop
     */
    public int doWork(long nowNanos) {
        return doFlushes(nowNanos) + doCheckpoints(nowNanos) + doWriteBehind();
    }

    /** Does a flush if one is due. Returns the number of flushed operations. */
    public int doFlushes(long nowNanos) {
        int operations = backend.pendingOperations();
        if (operations == 0) {
            return 0;
        }
        if (!isPending) {
            isPending = true;
            firstPendingNanos = nowNanos;
        }
        long bytes = backend.bufferedBytes();
        if (operations < options.flushOperations()
                && bytes < options.flushBytes()
                && nowNanos - firstPendingNanos < options.flushIntervalNanos()) {
            return 0;
        }
        isPending = false;
        int flushed = backend.flush();
        flushedBytes.addAndGet(bytes);
        return flushed;
    }

    /** Writes a few flushed pages ahead of their checkpoint. Returns 1 if it did, otherwise 0. */
    public int doWriteBehind() {
        return backend.flusher().writeBehind() ? 1 : 0;
    }

    /** Makes a checkpoint if one is due. Returns 1 if it did, otherwise 0. */
    public int doCheckpoints(long nowNanos) {
        if (!hasCheckpointTime) {
            hasCheckpointTime = true;
            lastCheckpointNanos = nowNanos;
        }
        if (!backend.flusher().isCheckpointWanted()
                || (flushedBytes.get() < options.checkpointBytes()
                        && nowNanos - lastCheckpointNanos < options.checkpointIntervalNanos())) {
            return 0;
        }
        flushedBytes.set(0);
        lastCheckpointNanos = nowNanos;
        backend.flusher().checkpoint();
        return 1;
    }
}
