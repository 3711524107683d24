package dev.plinth.pagestore;

import dev.plinth.walio.io.Clock;

/**
 * How to wait for a database file that another process has locked. This record remains for programs
 * written for release 0.1.0, and converts to its successor with {@link #current}.
 *
 * @deprecated use {@link dev.plinth.pagestore.options.LockWait}
 */
@Deprecated(since = "0.2.0")
public record LockWait(
        long timeoutNanos, long noticeAfterNanos, Runnable notice, Clock clock, Pause pause) {
    public static final long RETRY_NANOS = dev.plinth.pagestore.options.LockWait.RETRY_NANOS;

    /** Sleeps between two attempts to get the lock. */
    @FunctionalInterface
    public interface Pause extends dev.plinth.pagestore.options.LockWait.Pause {}

    public static LockWait forever(Clock clock) {
        return of(dev.plinth.pagestore.options.LockWait.forever(clock));
    }

    public static LockWait upTo(long timeoutNanos, Clock clock) {
        return of(dev.plinth.pagestore.options.LockWait.upTo(timeoutNanos, clock));
    }

    public LockWait withNotice(long afterNanos, Runnable newNotice) {
        return new LockWait(timeoutNanos, afterNanos, newNotice, clock, pause);
    }

    static LockWait of(dev.plinth.pagestore.options.LockWait wait) {
        // Keep a pause that already has the deprecated type. Adapt any other one; nanos() is the
        // method that sleeps.
        Pause pause = wait.pause() instanceof Pause same ? same : wait.pause()::nanos;
        return new LockWait(
                wait.timeoutNanos(), wait.noticeAfterNanos(), wait.notice(), wait.clock(), pause);
    }

    /** Converts these settings to the type that replaces this one. */
    public dev.plinth.pagestore.options.LockWait current() {
        return new dev.plinth.pagestore.options.LockWait(
                timeoutNanos, noticeAfterNanos, notice, clock, pause);
    }
}
