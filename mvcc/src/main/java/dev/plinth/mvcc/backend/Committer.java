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
    /** With this many waiting operations, the limits for a flush may be reached at any moment. */
    private static final int BUSY_OPERATIONS = 32;

    private static final long BUSY_PAUSE_NANOS = 10_000_000;

    /** Other threads flush too, and wake nobody for the checkpoint that follows. */
    private static final long PAUSE_NANOS_MAX = 500_000_000;

    /** How long a reader relies on an earlier check of a page, until it has copied from it. */
    private static final long RECHECK_NANOS = 1_000_000_000;

    private final Backend backend;
    private final BackendOptions options;
    private long firstPendingNanos;
    private boolean isPending;
    private long checkPeriod;
    private final AtomicLong flushedBytes = new AtomicLong();
    private long lastCheckpointNanos;
    private boolean hasCheckpointTime;
    private volatile Runnable wakeUp = () -> {};

    Committer(Backend backend, BackendOptions options) {
        this.backend = backend;
        this.options = options;
    }

    /** Sets a callback that runs, on any thread, when {@link #idleNanosMax} has become shorter. */
    public void onWork(Runnable wakeUp) {
        this.wakeUp = wakeUp;
    }

    /** Called for each operation, with the number of those that wait for a flush. */
    void pending(int operations) {
        if (operations == 1 || operations == BUSY_OPERATIONS) {
            wakeUp.run();
        }
    }

    /**
     * How long the thread may sleep after a call of {@link #doWork} that had nothing to do, unless
     * the callback of {@link #onWork} wakes it.
     */
    public long idleNanosMax(long nowNanos) {
        int operations = flushable();
        long idleNanos = operations < BUSY_OPERATIONS ? PAUSE_NANOS_MAX : BUSY_PAUSE_NANOS;
        if (operations > 0 && isPending) {
            idleNanos =
                    Math.min(
                            idleNanos,
                            options.flushIntervalNanos() - (nowNanos - firstPendingNanos));
        }
        if (backend.flusher().isCheckpointWanted()) {
            idleNanos =
                    Math.min(
                            idleNanos,
                            options.checkpointIntervalNanos() - (nowNanos - lastCheckpointNanos));
        }
        return Math.max(0, idleNanos);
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
        if (nowNanos / RECHECK_NANOS != checkPeriod) {
            checkPeriod = nowNanos / RECHECK_NANOS;
            backend.flusher().expireChecks();
        }
        int operations = flushable();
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

    private int flushable() {
        return backend.damage() == null ? backend.pendingOperations() : 0;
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
