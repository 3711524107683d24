package dev.plinth.mvcc.backend;

import dev.plinth.pagestore.error.DatabaseException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Flushes the write buffer to the page store (the database file), and makes that file durable with
 * checkpoints. {@link BackendOptions} say when. One thread drives it. The thread that applies log
 * entries only waits while a flush takes over the buffer.
 *
 * <p>Between checkpoints, it sends flushed pages to the device, so that the next checkpoint has
 * less to write. Once a second, it also discards the results of checksum checks, so that readers
 * verify the pages again.
 *
 * <p>The intervals count from the first call of {@link #doWork}, not from a write. All members of a
 * cluster apply a write at about the same time, so they would otherwise flush at the same moments,
 * and every quorum would have to wait for a busy member.
 *
 * <p>To prevent checkpoints from delaying flushes, call {@link #doFlushes} and {@link
 * #doCheckpoints} from two threads instead of {@link #doWork}.
 */
public final class Committer {
    /**
     * The longest sleep while the store is in use. The committer must wake by itself, because other
     * threads flush too, and do not wake it for the checkpoint that must follow.
     */
    private static final long SLEEP_NANOS_MAX = 500_000_000;

    /**
     * A reader verifies a page's checksum, and later readers rely on that. The results expire at
     * this interval, so that the next reader checks the page again.
     */
    private static final long CHECKSUM_EXPIRY_NANOS = 1_000_000_000;

    /**
     * How long the committer sleeps while nobody reads or writes. This long sleep is called a
     * <em>rest</em>. Any read or write ends it, so the limit is only a precaution.
     */
    private static final long REST_NANOS = 300_000_000_000L;

    private final Backend backend;
    private final BackendOptions options;

    private long flushIntervalStartNanos;

    /**
     * Whether the thread wakes by itself for the next flush. This becomes false after an interval
     * without writes.
     */
    private volatile boolean isFlushTimerRunning;

    private boolean hasFlushIntervalBegun;

    /**
     * When the results of verifying checksums last expired, in units of {@link
     * #CHECKSUM_EXPIRY_NANOS}.
     */
    private final AtomicLong lastExpiryPeriod = new AtomicLong();

    /** Bytes flushed since the last checkpoint. */
    private final AtomicLong flushedBytes = new AtomicLong();

    private long checkpointIntervalStartNanos;
    private boolean hasCheckpointIntervalBegun;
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
    private boolean tryBeginRest() {
        if (!mayRest || isFlushTimerRunning) {
            return false;
        }
        // Set this before looking for work, so that work which arrives meanwhile wakes the thread.
        isResting = true;
        if (backend.flusher().isCheckpointWanted()
                || backend.flusher().hasVerifiedPages()
                || flushableOperations() > 0) {
            isResting = false;
            return false;
        }
        return true;
    }

    /**
     * Wakes the thread if it must start the flush timer, or if enough is buffered for a flush.
     * Called after each change, with the number of changes that wait for a flush.
     */
    void onOperationBuffered(int operations) {
        if ((operations == 1 && !isFlushTimerRunning) || hasReachedFlushSize(operations)) {
            wakeUp.run();
        }
    }

    private boolean hasReachedFlushSize(int operations) {
        return operations >= options.flushOperations()
                || backend.bufferedBytes() >= options.flushBytes();
    }

    /**
     * How long the thread may sleep after a call of {@link #doWork} that had nothing to do, unless
     * the callback of {@link #onWork} wakes it.
     */
    public long idleNanosMax(long nowNanos) {
        if (tryBeginRest()) {
            return REST_NANOS;
        }
        long idleNanos = SLEEP_NANOS_MAX;
        if (isFlushTimerRunning) {
            idleNanos =
                    Math.min(
                            idleNanos,
                            options.flushIntervalNanos() - (nowNanos - flushIntervalStartNanos));
        }
        if (backend.flusher().isCheckpointWanted()) {
            idleNanos =
                    Math.min(
                            idleNanos,
                            options.checkpointIntervalNanos()
                                    - (nowNanos - checkpointIntervalStartNanos));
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

    /**
     * Makes readers check each page again, once per second. {@link #doFlushes} does this too, but
     * its thread may be waiting for the disk. Any thread.
     */
    public void expireChecksIfDue(long nowNanos) {
        long period = nowNanos / CHECKSUM_EXPIRY_NANOS;
        if (lastExpiryPeriod.get() != period && lastExpiryPeriod.getAndSet(period) != period) {
            backend.flusher().expireVerifications();
        }
    }

    /** Does a flush if one is due. Returns the number of flushed operations. */
    public int doFlushes(long nowNanos) {
        expireChecksIfDue(nowNanos);
        if (!hasFlushIntervalBegun) {
            hasFlushIntervalBegun = true;
            flushIntervalStartNanos = nowNanos;
        }
        long interval = options.flushIntervalNanos();
        boolean isIntervalOver =
                isFlushTimerRunning && nowNanos - flushIntervalStartNanos >= interval;
        if (isIntervalOver && flushableOperations() == 0) {
            // Clear this before counting again, so that a later operation wakes the thread.
            isFlushTimerRunning = false;
        }
        int operations = flushableOperations();
        if (operations == 0) {
            return 0;
        }
        isFlushTimerRunning = true;
        // Keep to the fixed schedule of intervals. Only a flush that is due because of its size
        // starts a new schedule.
        flushIntervalStartNanos = currentIntervalStart(flushIntervalStartNanos, interval, nowNanos);
        if (hasReachedFlushSize(operations)) {
            flushIntervalStartNanos = nowNanos;
        } else if (!isIntervalOver) {
            return 0;
        }
        long bytes = backend.bufferedBytes();
        int flushed = backend.flush();
        flushedBytes.addAndGet(bytes);
        return flushed;
    }

    /**
     * Returns the latest time up to now that is a whole number of intervals after {@code
     * earlierStart}.
     */
    private static long currentIntervalStart(long earlierStart, long interval, long nowNanos) {
        return nowNanos - (nowNanos - earlierStart) % interval;
    }

    /** Number of operations that wait for a flush; 0 if a damaged page has stopped all writing. */
    private int flushableOperations() {
        return backend.damage() == null ? backend.pendingOperations() : 0;
    }

    /**
     * Writes a few flushed pages to the device, so that the next checkpoint has less to write.
     * Returns 1 if it did, otherwise 0.
     */
    public int doWriteBehind() {
        return backend.flusher().writeBehind() ? 1 : 0;
    }

    /**
     * Makes the next checkpoint due, as if enough had been flushed. This does not wait. Any thread.
     */
    public void checkpointSoon() {
        flushedBytes.accumulateAndGet(options.checkpointBytes(), Math::max);
    }

    /** Makes a checkpoint if one is due. Returns 1 if it did, otherwise 0. */
    public int doCheckpoints(long nowNanos) {
        if (!hasCheckpointIntervalBegun) {
            hasCheckpointIntervalBegun = true;
            checkpointIntervalStartNanos = nowNanos;
        }
        if (!backend.flusher().isCheckpointWanted()
                || (flushedBytes.get() < options.checkpointBytes()
                        && nowNanos - checkpointIntervalStartNanos
                                < options.checkpointIntervalNanos())) {
            return 0;
        }
        // As with flushes, only a checkpoint that is due because of its size starts a new schedule.
        checkpointIntervalStartNanos =
                flushedBytes.getAndSet(0) >= options.checkpointBytes()
                        ? nowNanos
                        : currentIntervalStart(
                                checkpointIntervalStartNanos,
                                options.checkpointIntervalNanos(),
                                nowNanos);
        try {
            backend.flusher().checkpoint();
        } catch (DatabaseException.Corrupted e) {
            // A flush may consist of several transactions, and one such flush has met a damaged
            // page halfway, and could not be undone. Its first transactions must not become
            // durable.
            backend.stopWriting(e);
            return 0;
        }
        return 1;
    }
}
