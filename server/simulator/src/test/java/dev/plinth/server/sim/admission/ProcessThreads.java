package dev.plinth.server.sim.admission;

import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.threads.CallThreads;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.random.RandomGenerator;

/** The event loop, the pools and the timer of one process of a member, as events. */
final class ProcessThreads {
    private static final int LIST_TURNS = 2;
    private static final long LOOP_NANOS = 50_000;
    private static final long POOL_NANOS = 2_000_000;

    /** Runs its tasks in their order, one at a time. */
    final ScheduledExecutorService loop;

    final CallThreads calls;

    private final SimulatedMember member;
    private final int life;
    private final Timeline time;
    private final RandomGenerator random;
    private final BlockingTasks blocking = new BlockingTasks(this::woken);
    private final Queue<Runnable> loopTasks = new ArrayDeque<>();
    private boolean isLoopBusy;
    private int runningTasks;
    private int waitingPoolTasks;
    private boolean hasEnded;

    ProcessThreads(SimulatedMember member, Timeline time, RandomGenerator random) {
        this.member = member;
        this.life = member.life();
        this.time = time;
        this.random = random;
        this.loop = new SimulatedTimer(time, member.clock(), this::onLoop);
        Executor pool = this::onPool;
        Executor background = task -> onPool(() -> blocking.start(task));
        this.calls =
                new CallThreads(
                        pool,
                        pool,
                        new Semaphore(LIST_TURNS),
                        background,
                        pool,
                        new SimulatedTimer(time, member.clock(), pool));
    }

    private void onLoop(Runnable task) {
        loopTasks.add(task);
        if (!isLoopBusy) {
            isLoopBusy = true;
            after(LOOP_NANOS, this::loopTurn);
        }
    }

    private void loopTurn() {
        for (int tasks = loopTasks.size(); tasks > 0 && !hasEnded; tasks--) {
            run(loopTasks.remove());
        }
        isLoopBusy = !loopTasks.isEmpty();
        if (isLoopBusy) {
            after(LOOP_NANOS, this::loopTurn);
        }
    }

    private void onPool(Runnable task) {
        waitingPoolTasks++;
        after(
                POOL_NANOS,
                () -> {
                    waitingPoolTasks--;
                    member.up().onPool(() -> run(task));
                });
    }

    /** Any thread may be very late. */
    private void after(long usualNanos, Runnable work) {
        if (!hasEnded) {
            long nanos = random.nextLong(random.nextInt(50) == 0 ? 20 * usualNanos : usualNanos);
            time.after(nanos, () -> member.call(life, work::run));
        }
    }

    private void run(Runnable task) {
        runningTasks++;
        try {
            task.run();
            blocking.runAll();
        } finally {
            runningTasks--;
        }
    }

    /** Each task is followed by the blocking ones that can go on, so an empty one is enough. */
    private void woken() {
        if (runningTasks == 0) {
            onPool(() -> {});
        }
    }

    /** Whether no task runs or waits for its thread. */
    boolean isIdle() {
        return !isLoopBusy && runningTasks == 0 && waitingPoolTasks == 0;
    }

    int blockedTasks() {
        return blocking.count();
    }

    int takenListTurns() {
        return LIST_TURNS - calls.longListPermits().availablePermits();
    }

    boolean hasEnded() {
        return hasEnded;
    }

    void end() {
        hasEnded = true;
        blocking.interruptAll();
    }
}
