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
 * <p>A process may have many stores (keyspaces), each with its own timers. Such a store calls
 * {@link #quiesceWhenIdle}. Its tasks then run together, at most twice a second. While nothing
 * happens, the store is <em>quiescent</em>, and they run only twice a minute. Each store has its
 * own moment in the half minute for that. Otherwise, all stores would shrink and delete their files
 * at once after a common load, which stalls the disk.
 *
 * <p>Add all tasks before starting the thread.
 */
public final class Timers implements Agent {
    /** In a store that may quiesce, tasks are due only at multiples of this time. */
    static final long STEP_NANOS = 500_000_000L;

    /** How long after the last activity the store becomes quiescent. */
    static final long AWAKE_NANOS = 5_000_000_000L;

    /** The time between two runs of the tasks while the store is quiescent. */
    public static final long QUIESCENT_NANOS = 30_000_000_000L;

    private static final class Task {
        private final long intervalNanos;

        /** Returns true when the task is finished and must not run again. */
        private final BooleanSupplier work;

        /** Whether {@link Timers#until} has added the task, so that somebody waits for its end. */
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

    /** When {@link #doWork} last saw activity. */
    private long activeNanos;

    /** When a task last ran. */
    private long workedNanos;

    /** The store's own moment in each half minute, counted from {@code startNanos}. */
    private long offsetNanos;

    /** Wakes the thread that runs the tasks; null unless they may quiesce. */
    private volatile @Nullable Runnable waker;

    // noteActivity sets the first flag, and idleNanosMax the second. Each then reads the other's
    // flag, so no wake-up is lost.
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
     * @param newWaker wakes the thread that runs the tasks
     */
    public void quiesceWhenIdle(long storeId, Runnable newWaker) {
        offsetNanos = Math.floorMod(storeId, QUIESCENT_NANOS / STEP_NANOS) * STEP_NANOS;
        waker = newWaker;
    }

    /**
     * Whether {@link #quiesceWhenIdle} was called. Tasks should then send no messages that they can
     * avoid, because those wake the other members.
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
        tasks.add(new Task(intervalNanos, clock.monotonicNanos(), forEver, /* isAwaited= */ false));
    }

    /**
     * Runs the task like {@link #every}, until it returns true. No quiescence begins before that.
     */
    public void until(long intervalNanos, BooleanSupplier work) {
        tasks.add(new Task(intervalNanos, clock.monotonicNanos(), work, /* isAwaited= */ true));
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

    /** Returns when a task that has just run is due again. */
    private long nextNanos(Task task, long now) {
        if (!mayQuiesce()) {
            return now + task.intervalNanos;
        }
        if (task.intervalNanos == QUIESCENT_NANOS) {
            // A half-minute task always runs at the store's own moment, also while it is active.
            return ownMomentAfter(now);
        }
        long lastStep = now - (now - startNanos) % STEP_NANOS;
        return lastStep + Math.ceilDiv(task.intervalNanos, STEP_NANOS) * STEP_NANOS;
    }

    /** Returns the first time after {@code nanos} that is this store's moment in a half minute. */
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
        // Activity ends the quiescence and runs the awaited tasks, so it must wake the thread.
        awaitsActivity = true;
        if (hasActivity) {
            return 0;
        }
        return isQuiescent ? Math.max(least, quiescentNanos(now)) : least;
    }

    /** Returns how long a quiescent store may sleep from now on. */
    private long quiescentNanos(long now) {
        long nanos = ownMomentAfter(workedNanos) - now;
        for (LongSupplier limit : quiescenceLimits) {
            nanos = Math.min(nanos, limit.getAsLong());
        }
        return nanos;
    }
}
