package dev.plinth.server.backup;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs the steps of one kind of backup work, such as a keyspace's uploads, on shared threads, one
 * at a time. Each step queues behind those of the other keyspaces. While there is nothing to do, it
 * has no task and at most one timer. Any thread.
 */
final class BackupStepRunner {
    /** Runs a short task later. */
    interface Timers {
        Future<?> schedule(long nanos, Runnable task);
    }

    private final Executor threads;
    private final Timers timers;
    private final LongSupplier step;
    private final CompletableFuture<Void> ended = new CompletableFuture<>();

    // Guarded by this.
    private @Nullable Future<?> timer;
    private boolean hasTask;
    private boolean isRunning;
    private boolean isStepRequested;
    private boolean isClosed;

    /**
     * @param step does one step, and returns the nanoseconds until the next one, or {@link
     *     BackupProgress#NEVER}. It must not throw
     */
    BackupStepRunner(Executor threads, Timers timers, LongSupplier step) {
        this.threads = threads;
        this.timers = timers;
        this.step = step;
    }

    /** Runs a step as soon as possible. If one is running, another follows it. */
    synchronized void wake() {
        isStepRequested = true;
        if (!hasTask && !isClosed) {
            cancelTimer();
            hasTask = true;
            threads.execute(this::run);
        }
    }

    /** Runs a step soon, unless a timer is set. In that case, the step waits for the timer. */
    synchronized void wakeUnlessScheduled() {
        if (timer == null) {
            wake();
        }
    }

    private void run() {
        synchronized (this) {
            if (isClosed) {
                return;
            }
            isRunning = true;
            isStepRequested = false;
        }
        long pauseNanos = BackupProgress.NEVER;
        try {
            pauseNanos = step.getAsLong();
        } finally {
            scheduleNextStep(pauseNanos);
        }
    }

    private synchronized void scheduleNextStep(long pauseNanos) {
        isRunning = false;
        hasTask = false;
        if (isClosed) {
            ended.complete(null);
        } else if (isStepRequested || pauseNanos <= 0) {
            wake();
        } else if (pauseNanos != BackupProgress.NEVER) {
            timer = timers.schedule(pauseNanos, this::wake);
        }
    }

    private void cancelTimer() {
        if (timer != null) {
            timer.cancel(false);
            timer = null;
        }
    }

    /** Allows no further step. The result completes when no step is running any more. */
    synchronized CompletableFuture<Void> close() {
        isClosed = true;
        cancelTimer();
        if (!isRunning) {
            ended.complete(null);
        }
        return ended;
    }
}
