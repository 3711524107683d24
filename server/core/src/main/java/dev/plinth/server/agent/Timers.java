package dev.plinth.server.agent;

import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs small periodic tasks on one thread. If a task throws, the member stops, as for any agent.
 *
 * <p>One of many stores in a process {@linkplain #quiesceWhenIdle quiesces}: its tasks run
 * together, at most twice a second, and only twice a minute while nothing happens. Each store has
 * its own moment for that. Otherwise, all would shrink and delete their files at once after a
 * common load, which stalls the disk.
 *
 * <p>Add all tasks before starting the thread.
 */
public final class Timers implements Agent {
    static final long STEP_NANOS = 500_000_000L;

    /** How long after the last activity the rest begins. */
    static final long AWAKE_NANOS = 5_000_000_000L;

    /** How often the tasks of a store that is quiescent run at most. */
    public static final long QUIESCENT_NANOS = 30_000_000_000L;

    private static final class Task {
        private final long intervalNanos;
        private final BooleanSupplier work;

        /** Whether it ends, and somebody waits for that. */
        private final boolean isAwaited;

        private long dueNanos;

        Task(long intervalNanos, long dueNanos, BooleanSupplier work, boolean isAwaited) {
            this.isAwaited = isAwaited;
            this.intervalNanos = intervalNanos;
            this.dueNanos = dueNanos;
            this.work = work;
        }
    }

    private final Clock clock;
    private final List<Task> tasks = new ArrayList<>();

    private final List<LongSupplier> quiescenceLimits = new ArrayList<>();
    private final long startNanos;
    private long activeNanos;
    private long workedNanos;
    private long offsetNanos;

    /** Null unless the tasks may quiesce. */
    private volatile @Nullable Runnable waker;

    // Each side writes its flag before it reads the other's, so no wake-up is lost.
    private volatile boolean hasActivity;
    private volatile boolean awaitsActivity;

    public Timers(Clock clock) {
        this.clock = clock;
        this.startNanos = clock.monotonicNanos();
        this.activeNanos = startNanos;
        this.workedNanos = startNanos;
    }

    /**
     * Lets the tasks quiesce while nobody calls {@link #noteActivity}.
     *
     * @param storeId chooses the store's moment in each half minute
     */
    public void quiesceWhenIdle(long storeId, Runnable newWaker) {
        offsetNanos = Math.floorMod(storeId, QUIESCENT_NANOS / STEP_NANOS) * STEP_NANOS;
        waker = newWaker;
    }

    /**
     * Whether {@link #quiesceWhenIdle} was called. Tasks then leave the network alone if they can.
     */
    public boolean mayQuiesce() {
        return waker != null;
    }

    /** Ends each quiescence after as many nanoseconds as the function returns at its beginning. */
    public void quiesceAtMost(LongSupplier nanos) {
        quiescenceLimits.add(nanos);
    }

    /** Ends the quiescence, and runs the tasks of {@link #until} soon. Any thread. */
    public void noteActivity() {
        Runnable wakeUp = waker;
        if (wakeUp == null) {
            return;
        }
        if (!hasActivity) {
            hasActivity = true;
        }
        if (awaitsActivity) {
            awaitsActivity = false;
            wakeUp.run();
        }
    }

    /** Runs the task as soon as the thread starts, and then after each interval. */
    public void every(long intervalNanos, Runnable work) {
        BooleanSupplier forEver =
                () -> {
                    work.run();
                    return false;
                };
        tasks.add(new Task(intervalNanos, clock.monotonicNanos(), forEver, false));
    }

    /** Like {@link #every}, until the task returns true. */
    public void until(long intervalNanos, BooleanSupplier work) {
        tasks.add(new Task(intervalNanos, clock.monotonicNanos(), work, true));
    }

    @Override
    public String name() {
        return "maintenance";
    }

    @Override
    public int doWork() {
        boolean isActive = hasActivity;
        if (isActive) {
            hasActivity = false;
            activeNanos = clock.monotonicNanos();
        }
        int done = 0;
        for (Iterator<Task> all = tasks.iterator(); all.hasNext(); ) {
            Task task = all.next();
            long now = clock.monotonicNanos();
            if (now - task.dueNanos >= 0 || (isActive && task.isAwaited)) {
                if (task.work.getAsBoolean()) {
                    all.remove();
                }
                task.dueNanos = nextNanos(task, now);
                workedNanos = now;
                done++;
            }
        }
        return done;
    }

    private long nextNanos(Task task, long now) {
        if (!mayQuiesce()) {
            return now + task.intervalNanos;
        }
        if (task.intervalNanos == QUIESCENT_NANOS) {
            return ownMomentAfter(now);
        }
        long lastStep = now - (now - startNanos) % STEP_NANOS;
        return lastStep + Math.ceilDiv(task.intervalNanos, STEP_NANOS) * STEP_NANOS;
    }

    private long ownMomentAfter(long nanos) {
        return nanos
                + QUIESCENT_NANOS
                - Math.floorMod(nanos - startNanos - offsetNanos, QUIESCENT_NANOS);
    }

    @Override
    public long idleNanosMax() {
        long now = clock.monotonicNanos();
        long least = Long.MAX_VALUE;
        boolean isAwaited = false;
        for (Task task : tasks) {
            least = Math.min(least, task.dueNanos - now);
            isAwaited |= task.isAwaited;
        }
        boolean isQuiescent = !isAwaited && now - activeNanos >= AWAKE_NANOS;
        if (!mayQuiesce() || !(isQuiescent || isAwaited)) {
            return least;
        }
        awaitsActivity = true;
        if (hasActivity) {
            return 0;
        }
        return isQuiescent ? Math.max(least, quiescentNanos(now)) : least;
    }

    private long quiescentNanos(long now) {
        long nanos = ownMomentAfter(workedNanos) - now;
        for (LongSupplier limit : quiescenceLimits) {
            nanos = Math.min(nanos, limit.getAsLong());
        }
        return nanos;
    }
}
