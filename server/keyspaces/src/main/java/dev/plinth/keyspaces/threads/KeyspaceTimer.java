package dev.plinth.keyspaces.threads;

import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.Set;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Delayed;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One keyspace's timer. All keyspaces use one scheduler, but it does not run their tasks. It only
 * passes a due task to the keyspace's share of a thread pool, so a task that blocks delays no other
 * keyspace.
 */
final class KeyspaceTimer extends AbstractExecutorService implements ScheduledExecutorService {
    /** Longer delays and periods are cut to this, so that sums of times do not overflow. */
    private static final long DELAY_NANOS_MAX = Long.MAX_VALUE / 4;

    private final FairPool.Share share;
    private final ScheduledExecutorService sharedScheduler;
    private final Clock clock;
    private final Set<ScheduledTask<?>> pending = ConcurrentHashMap.newKeySet();
    private volatile boolean isShutdown;

    /**
     * @param share the keyspace's share of a pool, which must run only one task at a time
     */
    KeyspaceTimer(FairPool.Share share, ScheduledExecutorService sharedScheduler, Clock clock) {
        this.share = share;
        this.sharedScheduler = sharedScheduler;
        this.clock = clock;
    }

    private final class ScheduledTask<V extends @Nullable Object> extends FutureTask<V>
            implements ScheduledFuture<V> {
        /** The time between runs; 0 for a task that runs once. */
        private final long periodNanos;

        private final boolean hasFixedRate;
        private volatile long dueNanos;
        private @Nullable Future<?> alarm;

        ScheduledTask(Callable<V> work, long periodNanos, boolean hasFixedRate) {
            super(work);
            this.periodNanos = Math.min(periodNanos, DELAY_NANOS_MAX);
            this.hasFixedRate = hasFixedRate;
        }

        synchronized void scheduleAt(long nanos) {
            if (!isDone()) {
                dueNanos = nanos;
                alarm =
                        sharedScheduler.schedule(
                                () -> share.execute(this),
                                getDelay(TimeUnit.NANOSECONDS),
                                TimeUnit.NANOSECONDS);
            }
        }

        @Override
        public void run() {
            if (periodNanos == 0) {
                super.run();
            } else if (runAndReset()) {
                scheduleAt((hasFixedRate ? dueNanos : clock.monotonicNanos()) + periodNanos);
            }
        }

        @Override
        protected synchronized void done() {
            pending.remove(this);
            if (alarm != null) {
                alarm.cancel(false);
            }
        }

        @Override
        public long getDelay(TimeUnit unit) {
            return unit.convert(dueNanos - clock.monotonicNanos(), TimeUnit.NANOSECONDS);
        }

        @Override
        public int compareTo(Delayed other) {
            return Long.compare(
                    getDelay(TimeUnit.NANOSECONDS), other.getDelay(TimeUnit.NANOSECONDS));
        }
    }

    private <V extends @Nullable Object> ScheduledFuture<V> scheduleFirstRun(
            ScheduledTask<V> task, long delayNanos) {
        pending.add(task);
        // Check only after adding the task, so that either this method or the shutdown cancels the
        // task.
        if (isShutdown) {
            task.cancel(false);
            throw new RejectedExecutionException("the keyspace has stopped");
        }
        task.scheduleAt(clock.monotonicNanos() + Math.clamp(delayNanos, 0, DELAY_NANOS_MAX));
        return task;
    }

    private ScheduledFuture<?> repeat(
            Runnable work, long delayNanos, long periodNanos, boolean hasFixedRate) {
        if (periodNanos <= 0) {
            throw new IllegalArgumentException("period of " + periodNanos + " ns");
        }
        return scheduleFirstRun(
                new ScheduledTask<>(Executors.callable(work), periodNanos, hasFixedRate),
                delayNanos);
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable work, long delay, TimeUnit unit) {
        return schedule(Executors.callable(work), delay, unit);
    }

    @Override
    public <V extends @Nullable Object> ScheduledFuture<V> schedule(
            Callable<V> work, long delay, TimeUnit unit) {
        return scheduleFirstRun(
                new ScheduledTask<>(work, /* periodNanos= */ 0, /* hasFixedRate= */ false),
                unit.toNanos(delay));
    }

    @Override
    public ScheduledFuture<?> scheduleAtFixedRate(
            Runnable work, long initialDelay, long period, TimeUnit unit) {
        return repeat(
                work, unit.toNanos(initialDelay), unit.toNanos(period), /* hasFixedRate= */ true);
    }

    @Override
    public ScheduledFuture<?> scheduleWithFixedDelay(
            Runnable work, long initialDelay, long delay, TimeUnit unit) {
        return repeat(
                work, unit.toNanos(initialDelay), unit.toNanos(delay), /* hasFixedRate= */ false);
    }

    @Override
    public void execute(Runnable work) {
        share.execute(work);
    }

    /** Cancels all tasks, like {@link #shutdownNow}. */
    @Override
    public void shutdown() {
        isShutdown = true;
        pending.forEach(task -> task.cancel(false));
        share.cancel();
    }

    @Override
    public List<Runnable> shutdownNow() {
        List<Runnable> cancelled = List.copyOf(pending);
        shutdown();
        return cancelled;
    }

    @Override
    public boolean isShutdown() {
        return isShutdown;
    }

    @Override
    public boolean isTerminated() {
        return isShutdown && !share.isRunning();
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) throws InterruptedException {
        return share.awaitEnd(unit.toNanos(timeout)) && isShutdown;
    }
}
