package dev.plinth.mvcc.backend;

import dev.plinth.pagestore.error.DatabaseException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Flushes the write buffer to the page store and makes checkpoints, as {@link BackendOptions} say.
 * One thread drives it. The apply thread only waits for it while it hands over the buffer.
 *
 * <p>The intervals count from the first call, not from a write. Otherwise, all members of a cluster
 * would be busy at the same moments, and no quorum could do without a busy one.
 *
 * <p>To prevent checkpoints from delaying flushes, call {@link #doFlushes} and {@link
 * #doCheckpoints} from two threads instead of {@link #doWork}.
 */
public final class Committer {
    /**
     * The longest sleep of a committer that does not rest. Other threads flush too, and do not wake
     * it for the checkpoint that must follow.
     */
    private static final long PAUSE_NANOS_MAX = 500_000_000;

    /**
     * How often the checksum checks of pages expire, so that the next reader checks a page again.
     */
    private static final long RECHECK_NANOS = 1_000_000_000;

    /**
     * How long a committer <em>rests</em>, which it does while nobody reads or writes. Any read or
     * write wakes it, so this limit is only a precaution.
     */
    private static final long REST_NANOS = 300_000_000_000L;

    private final Backend backend;
    private final BackendOptions options;
    private long intervalStartNanos;

    /** Whether the thread wakes by itself for the next flush. It does until the writes pause. */
    private volatile boolean isFlushTimed;

    private boolean hasFlushTime;
    private long checkPeriod;
    private final AtomicLong flushedBytes = new AtomicLong();
    private long lastCheckpointNanos;
    private boolean hasCheckpointTime;
    private volatile Runnable wakeUp = () -> {};
    private volatile boolean mayRest;
    private volatile boolean isResting;

    Committer(Backend backend, BackendOptions options) {
        this.backend = backend;
        this.options = options;
    }

    /** Sets a callback that runs, on any thread, when {@link #idleNanosMax} has become shorter. */
    public void onWork(Runnable wakeUp) {
        this.wakeUp = wakeUp;
    }

    /** Lets the committer sleep for minutes while nobody reads or writes. */
    void allowRest() {
        mayRest = true;
    }

    /** Wakes a resting committer, because there will be something to do. Any thread. */
    void endRest() {
        if (isResting) {
            isResting = false;
            wakeUp.run();
        }
    }

    /** Starts to rest if that is allowed and no work is pending. Returns whether it did. */
    private boolean beginsRest() {
        if (!mayRest || isFlushTimed) {
            return false;
        }
        isResting = true; // before the look, so that nothing goes unnoticed
        if (backend.flusher().isCheckpointWanted()
                || backend.flusher().hasChecks()
                || flushable() > 0) {
            isResting = false;
            return false;
        }
        return true;
    }

    /** Called for each operation, with the number of those that wait for a flush. */
    void pending(int operations) {
        if ((operations == 1 && !isFlushTimed) || isFull(operations)) {
            wakeUp.run();
        }
    }

    private boolean isFull(int operations) {
        return operations >= options.flushOperations()
                || backend.bufferedBytes() >= options.flushBytes();
    }

    /**
     * How long the thread may sleep after a call of {@link #doWork} that had nothing to do, unless
     * the callback of {@link #onWork} wakes it.
     */
    public long idleNanosMax(long nowNanos) {
        if (beginsRest()) {
            return REST_NANOS;
        }
        long idleNanos = PAUSE_NANOS_MAX;
        if (isFlushTimed) {
            idleNanos =
                    Math.min(
                            idleNanos,
                            options.flushIntervalNanos() - (nowNanos - intervalStartNanos));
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
        if (!hasFlushTime) {
            hasFlushTime = true;
            intervalStartNanos = nowNanos;
        }
        long interval = options.flushIntervalNanos();
        boolean isTime = isFlushTimed && nowNanos - intervalStartNanos >= interval;
        if (isTime && flushable() == 0) {
            isFlushTimed = false; // before the next look, so that no operation goes unnoticed
        }
        int operations = flushable();
        if (operations == 0) {
            return 0;
        }
        isFlushTimed = true;
        intervalStartNanos = lastTick(intervalStartNanos, interval, nowNanos);
        if (isFull(operations)) {
            intervalStartNanos = nowNanos;
        } else if (!isTime) {
            return 0;
        }
        long bytes = backend.bufferedBytes();
        int flushed = backend.flush();
        flushedBytes.addAndGet(bytes);
        return flushed;
    }

    private static long lastTick(long earlierTick, long interval, long nowNanos) {
        return nowNanos - (nowNanos - earlierTick) % interval;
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
        lastCheckpointNanos =
                flushedBytes.getAndSet(0) >= options.checkpointBytes()
                        ? nowNanos
                        : lastTick(
                                lastCheckpointNanos, options.checkpointIntervalNanos(), nowNanos);
        try {
            backend.flusher().checkpoint();
        } catch (DatabaseException.Corrupted e) {
            // Damage has ended a flush between its steps, so the file must stay as it is.
            backend.stopWriting(e);
            return 0;
        }
        return 1;
    }
}
