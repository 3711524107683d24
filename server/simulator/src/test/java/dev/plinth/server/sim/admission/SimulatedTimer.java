package dev.plinth.server.sim.admission;

import dev.plinth.server.sim.SimulatedClock;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import java.util.List;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Delayed;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

/** Passes tasks to a thread when they are due on a member's clock. It ends with that thread. */
public final class SimulatedTimer extends AbstractExecutorService
        implements ScheduledExecutorService {
    private final Timeline time;
    private final SimulatedClock clock;
    private final Executor thread;

    public SimulatedTimer(Timeline time, SimulatedClock clock, Executor thread) {
        this.time = time;
        this.clock = clock;
        this.thread = thread;
    }

    /** Can only be cancelled. */
    private static final class Plan extends CompletableFuture<Boolean>
            implements ScheduledFuture<Boolean> {
        @Override
        public long getDelay(TimeUnit unit) {
            throw notSimulated();
        }

        @Override
        public int compareTo(Delayed other) {
            throw notSimulated();
        }
    }

    private static Violation notSimulated() {
        return new Violation("simulator", "this method of a timer is not simulated");
    }

    private void after(long nanos, Plan plan, Runnable task) {
        time.after(
                clock.toReal(nanos),
                () -> {
                    if (!plan.isCancelled()) {
                        thread.execute(task);
                    }
                });
    }

    @Override
    public void execute(Runnable task) {
        thread.execute(task);
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
        Plan plan = new Plan();
        after(unit.toNanos(delay), plan, task);
        return plan;
    }

    @Override
    public ScheduledFuture<?> scheduleWithFixedDelay(
            Runnable task, long first, long delay, TimeUnit unit) {
        Plan plan = new Plan();
        repeat(unit.toNanos(first), unit.toNanos(delay), plan, task);
        return plan;
    }

    private void repeat(long firstNanos, long nanos, Plan plan, Runnable task) {
        after(
                firstNanos,
                plan,
                () -> {
                    task.run();
                    repeat(nanos, nanos, plan, task);
                });
    }

    @Override
    public ScheduledFuture<?> scheduleAtFixedRate(
            Runnable task, long first, long period, TimeUnit unit) {
        return scheduleWithFixedDelay(task, first, period, unit);
    }

    @Override
    public <V> ScheduledFuture<V> schedule(Callable<V> task, long delay, TimeUnit unit) {
        throw notSimulated();
    }

    @Override
    public void shutdown() {
        throw notSimulated();
    }

    @Override
    public List<Runnable> shutdownNow() {
        throw notSimulated();
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
        throw notSimulated();
    }

    @Override
    public boolean isShutdown() {
        return false;
    }

    @Override
    public boolean isTerminated() {
        return false;
    }
}
