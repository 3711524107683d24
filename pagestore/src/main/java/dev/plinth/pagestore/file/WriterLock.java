package dev.plinth.pagestore.file;

import dev.plinth.pagestore.options.LockWait;
import dev.plinth.walio.io.Clock;
import java.nio.file.Path;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The lock that allows only one write transaction of a database at a time. Any thread may release
 * it, because a write transaction may change threads. A thread that waits for a lock that it holds
 * itself gets an exception instead of a deadlock.
 */
public final class WriterLock {
    /** Fair, so that a loop that shrinks the file cannot lock out other writers. */
    private final Semaphore permit = new Semaphore(1, /* fair= */ true);

    private final Path path;
    private final Clock clock;

    /**
     * The thread that has acquired or taken over the lock. It may have passed its transaction on to
     * another thread since.
     */
    private volatile @Nullable Thread acquirer;

    /** Whether only {@link #acquirer} can release the lock. Only that thread reads this. */
    private boolean isConfined;

    public WriterLock(Path path, Clock clock) {
        this.path = path;
        this.clock = clock;
    }

    /**
     * Waits for the lock. An interrupt does not end the wait.
     *
     * @throws IllegalStateException if this thread has called {@link #confineToThisThread}, or has
     *     acquired the lock and nobody releases it within {@link LockWait#SELF_WAIT_NANOS}
     */
    public void acquire() {
        requireNotConfinedToThisThread();
        if (!isAcquiredByThisThread() || !tryReacquire()) {
            permit.acquireUninterruptibly();
        }
        acquirer = Thread.currentThread();
    }

    /**
     * Waits a limited time for a lock that this same thread has acquired. This is no deadlock if
     * the thread has passed its transaction to another one, which will release the lock. Returns
     * true if it got the lock, and false if this thread is no longer the recorded {@link
     * #acquirer}. Throws when the time is up.
     */
    private boolean tryReacquire() {
        long start = clock.monotonicNanos();
        boolean interrupted = false;
        try {
            while (isAcquiredByThisThread()) {
                if (clock.monotonicNanos() - start >= LockWait.SELF_WAIT_NANOS) {
                    throw new IllegalStateException(
                            path
                                    + ": this thread has begun a write transaction that is still"
                                    + " open; commit or close it first");
                }
                try {
                    if (permit.tryAcquire(LockWait.RETRY_NANOS, TimeUnit.NANOSECONDS)) {
                        return true;
                    }
                } catch (InterruptedException _) {
                    interrupted = true;
                }
            }
            return false;
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /**
     * Takes the lock if it is free, without recording the thread. So {@link #acquire} could not
     * detect a deadlock: the caller must release the lock before it calls that method.
     */
    public boolean tryAcquire() {
        return permit.tryAcquire();
    }

    /**
     * Records this thread as the holder of the lock. The thread that first acquired the lock may
     * then wait for it without a time limit.
     */
    public void takeOver() {
        acquirer = Thread.currentThread();
    }

    /** Declares that only this thread, which has acquired the lock, will release it. */
    public void confineToThisThread() {
        isConfined = true;
    }

    /**
     * Throws if the lock is confined to this thread, because this thread's wait for it could never
     * end.
     */
    public void requireNotConfinedToThisThread() {
        if (isAcquiredByThisThread() && isConfined) {
            throw new IllegalStateException(
                    path
                            + ": this thread is inside update, so it cannot begin another write or"
                            + " close the database; use the transaction that update has passed"
                            + " in, or its onCommit");
        }
    }

    public void release() {
        isConfined = false;
        acquirer = null;
        permit.release();
    }

    public boolean isAcquiredByThisThread() {
        return Thread.currentThread().equals(acquirer);
    }
}
