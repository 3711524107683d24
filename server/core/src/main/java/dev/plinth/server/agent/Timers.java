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
 * <p>A process may have many keyspaces, each a store with its own timers. Such a store calls {@link
 * #quiesceWhenIdle}. Its tasks then run together, at most twice a second. While nothing happens,
 * the store is <em>quiescent</em>, and its tasks run only every 30 seconds. These runs are
 * staggered: each store has its own <em>slot</em> within the 30 seconds. Otherwise, stores that
 * become idle together would all shrink and delete their files at once, which stalls the disk.
 *
 * <p>Add all tasks before starting the thread.
 */
public final class Timers implements Agent {
    /** In a store that may quiesce, tasks are due only at multiples of this time. */
    static final long STEP_NANOS = 500_000_000L;

    /** How long after the last activity the store becomes quiescent. */
    static final long AWAKE_NANOS = 5_000_000_000L;

    /** The time between two runs of the tasks while the store is quiescent. */
    public static final long QUIESCENT_INTERVAL_NANOS = 30_000_000_000L;

    private static final class Task {
        private final long intervalNanos;

        /** Returns true when the task is finished and must not run again. */
        private final BooleanSupplier work;

        /**
         * Whether {@link Timers#repeatUntil} has added the task, so that somebody waits for its
         * end.
         */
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

    private final List<LongSupplier> sleepLimits = new ArrayList<>();
    private final long startNanos;

    /** When {@link #doWork} last saw activity. */
    private long lastActivityNanos;

    /** When a task last ran. */
    private long lastRunNanos;

    /**
     * Where the store's slot lies in each period of 30 seconds, counted from {@code startNanos}.
     */
    private long slotOffsetNanos;

    /** Wakes the thread that runs the tasks; null unless they may quiesce. */
    private volatile @Nullable Runnable waker;

    // noteActivity() sets hasActivity, and idleNanosMax() sets awaitsActivity. Each method then
    // reads the other flag, so no wake-up is lost.
    private volatile boolean hasActivity;
    private volatile boolean awaitsActivity;

    public Timers(Clock clock) {
        this.clock = clock;
        this.startNanos = clock.monotonicNanos();
        this.lastActivityNanos = startNanos;
        this.lastRunNanos = startNanos;
    }

    /**
     * Lets the tasks quiesce while nobody calls {@link #noteActivity}.
     *
     * @param storeId chooses the store's slot
     * @param newWaker wakes the thread that runs the tasks
     */
    public void quiesceWhenIdle(long storeId, Runnable newWaker) {
        slotOffsetNanos =
                Math.floorMod(storeId, QUIESCENT_INTERVAL_NANOS / STEP_NANOS) * STEP_NANOS;
        waker = newWaker;
    }

    /**
     * Whether {@link #quiesceWhenIdle} was called. Tasks should then send no messages that they can
     * avoid, because those wake the other members.
     */
    public boolean mayQuiesce() {
        return waker != null;
    }

    /**
     * Limits how long the thread sleeps while the store is quiescent. The supplier is asked before
     * each such sleep.
     */
    public void addSleepLimit(LongSupplier nanos) {
        sleepLimits.add(nanos);
    }

    /** Ends the quiescence, and runs the tasks of {@link #repeatUntil} soon. Any thread. */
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
    public void repeatUntil(long intervalNanos, BooleanSupplier work) {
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
            lastActivityNanos = clock.monotonicNanos();
        }
        int done = 0;
        for (Iterator<Task> all = tasks.iterator(); all.hasNext(); ) {
            Task task = all.next();
            long now = clock.monotonicNanos();
            if (now - task.dueNanos >= 0 || (isActive && task.isAwaited)) {
                if (task.work.getAsBoolean()) {
                    all.remove();
                }
                task.dueNanos = nextDueNanos(task, now);
                lastRunNanos = now;
                done++;
            }
        }
        return done;
    }

    /** Returns when a task that has just run is due again. */
    private long nextDueNanos(Task task, long now) {
        if (!mayQuiesce()) {
            return now + task.intervalNanos;
        }
        if (task.intervalNanos == QUIESCENT_INTERVAL_NANOS) {
            // A task with this interval runs in the store's slot even while the store is active.
            return nextSlotAfter(now);
        }
        long lastStep = now - (now - startNanos) % STEP_NANOS;
        return lastStep + Math.ceilDiv(task.intervalNanos, STEP_NANOS) * STEP_NANOS;
    }

    /** Returns the time of this store's first slot after {@code nanos}. */
    private long nextSlotAfter(long nanos) {
        return nanos
                + QUIESCENT_INTERVAL_NANOS
                - Math.floorMod(nanos - startNanos - slotOffsetNanos, QUIESCENT_INTERVAL_NANOS);
    }

    @Override
    public long idleNanosMax() {
        long now = clock.monotonicNanos();
        long untilDueNanos = Long.MAX_VALUE;
        boolean hasAwaitedTask = false;
        for (Task task : tasks) {
            untilDueNanos = Math.min(untilDueNanos, task.dueNanos - now);
            hasAwaitedTask |= task.isAwaited;
        }
        boolean isQuiescent = !hasAwaitedTask && now - lastActivityNanos >= AWAKE_NANOS;
        // The thread need not wake for activity if the store never quiesces, or is awake and has no
        // awaited task.
        if (!mayQuiesce() || !(isQuiescent || hasAwaitedTask)) {
            return untilDueNanos;
        }
        // Activity ends the quiescence and runs the awaited tasks, so it must wake the thread.
        awaitsActivity = true;
        if (hasActivity) {
            return 0;
        }
        return isQuiescent ? Math.max(untilDueNanos, quiescentSleepNanos(now)) : untilDueNanos;
    }

    /** Returns how long a quiescent store may sleep from now on. */
    private long quiescentSleepNanos(long now) {
        long nanos = nextSlotAfter(lastRunNanos) - now;
        for (LongSupplier limit : sleepLimits) {
            nanos = Math.min(nanos, limit.getAsLong());
        }
        return nanos;
    }
}
