package dev.plinth.pagestore.options;

import dev.plinth.walio.io.Clock;
import java.util.concurrent.locks.LockSupport;

/**
 * How to wait for a file that another process has locked.
 *
 * <p>A wait may have a timeout, and a <em>notice</em> that tells the operator about it. If it has
 * neither, and this process itself holds the lock, the wait fails after {@link #SELF_WAIT_NANOS},
 * because the file was probably opened twice by mistake.
 *
 * @param timeoutNanos give up after this time; 0 waits forever
 * @param noticeAfterNanos run {@code notice} once after this time
 * @param notice tells the operator what we are waiting for
 * @param clock measures the time
 * @param pause sleeps between two attempts
 */
public record LockWait(
        long timeoutNanos, long noticeAfterNanos, Runnable notice, Clock clock, Pause pause) {
    /** Time between two attempts. */
    public static final long RETRY_NANOS = 50_000_000L;

    /**
     * How long a caller waits for a file that its own process has opened, or for a transaction that
     * its own thread has begun. The caller does not fail at once, because another thread may be
     * about to close the file or the transaction.
     */
    public static final long SELF_WAIT_NANOS = 10_000_000_000L;

    /** Sleeps. */
    @FunctionalInterface
    public interface Pause {
        /** Returns after about this many nanoseconds. */
        void nanos(long nanos);
    }

    /** Waits forever for another process, without a notice. */
    public static LockWait forever(Clock clock) {
        return new LockWait(
                /* timeoutNanos= */ 0,
                /* noticeAfterNanos= */ Long.MAX_VALUE,
                () -> {},
                clock,
                LockSupport::parkNanos);
    }

    /** Gives up after {@code timeoutNanos}. */
    public static LockWait upTo(long timeoutNanos, Clock clock) {
        return new LockWait(
                timeoutNanos,
                /* noticeAfterNanos= */ Long.MAX_VALUE,
                () -> {},
                clock,
                LockSupport::parkNanos);
    }

    /** Returns this wait with a notice after some time. */
    public LockWait withNotice(long afterNanos, Runnable newNotice) {
        return new LockWait(timeoutNanos, afterNanos, newNotice, clock, pause);
    }
}
