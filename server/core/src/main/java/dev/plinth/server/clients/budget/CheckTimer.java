package dev.plinth.server.clients.budget;

import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs a check once a second, but only while it is needed, so that an idle store wakes no thread.
 * Any thread.
 */
final class CheckTimer {
    private final Runnable check;
    private final BooleanSupplier isStillNeeded;
    private final AtomicBoolean isScheduled = new AtomicBoolean();
    private volatile @Nullable ScheduledExecutorService executor;

    CheckTimer(Runnable check, BooleanSupplier isStillNeeded) {
        this.check = check;
        this.isStillNeeded = isStillNeeded;
    }

    /** Until this is called, nothing is scheduled. */
    void setExecutor(ScheduledExecutorService newExecutor) {
        executor = newExecutor;
    }

    /** Schedules the next check, unless it is scheduled already. */
    void schedule() {
        ScheduledExecutorService current = executor;
        if (current != null && !isScheduled.get() && isScheduled.compareAndSet(false, true)) {
            try {
                var _ = current.schedule(this::run, 1, TimeUnit.SECONDS);
            } catch (RejectedExecutionException _) {
                // The member is stopping.
            }
        }
    }

    private void run() {
        try {
            check.run();
        } finally {
            isScheduled.set(false);
            if (isStillNeeded.getAsBoolean()) {
                schedule();
            }
        }
    }
}
