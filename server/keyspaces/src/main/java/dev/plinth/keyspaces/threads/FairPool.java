package dev.plinth.keyspaces.threads;

import dev.plinth.server.threads.ThreadScheduling;
import dev.plinth.walio.io.Clock;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A pool of threads that divide their time between keyspaces. Each keyspace has a {@link Share},
 * and the next task comes from the share that has used the least time. A share cannot save up time
 * while it is idle, but its next task goes ahead of those of the busy shares.
 *
 * <p>A task cannot be preempted. So a task that runs for long counts as <i>stuck</i>. It no longer
 * counts against the pool's <i>width</i>, the number of tasks that run at a time, and another
 * thread takes its place. Threads start when they are needed, and end when they have been idle for
 * a while. One lock guards everything.
 */
final class FairPool implements AutoCloseable {
    private static final long IDLE_NANOS_MAX = TimeUnit.SECONDS.toNanos(30);

    /** After this long, a task is not just waiting for a core, so another thread would help. */
    static final long LONG_TASK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /**
     * When this many shares wait, the pool is crowded, and slow tasks are probably waiting for a
     * core. Further threads would only take time from the event loops and the main store. So for
     * {@link #CROWDED_PERIOD_NANOS}, only tasks that have run for {@link #LONG_TASK_NANOS} count as
     * stuck. A share that runs several tasks keeps the usual threshold, because otherwise one
     * keyspace could fill the pool.
     */
    static final int CROWDED_SHARES_MIN = 16;

    static final long CROWDED_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(1);

    /**
     * @param width how many tasks run at a time, besides those that are stuck
     * @param threadsMax how many tasks run at most, including those that are stuck
     * @param stuckNanos after how long a task counts as stuck
     * @param servesEveryShare whether the pool may exceed {@code threadsMax} for a share that has
     *     no running task. It does so only once the running tasks have lasted for {@link
     *     #LONG_TASK_NANOS}
     */
    record Limits(int width, int threadsMax, long stuckNanos, boolean servesEveryShare) {}

    private final Limits limits;
    private final ThreadFactory threads;
    private final ScheduledExecutorService scheduler;
    private final Clock clock;
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition taskEnded = lock.newCondition();

    /**
     * The shares that have a task and may start it. A share must be taken out of this set before
     * its {@code usedNanos} or {@code arrival} changes.
     */
    private final TreeSet<Share> ready =
            new TreeSet<>(
                    Comparator.<Share>comparingLong(share -> share.usedNanos)
                            .thenComparingLong(share -> share.arrival));

    private final List<Worker> busy = new ArrayList<>();

    /**
     * The idle workers. The last to finish a task gets the next one, so that the others can time
     * out and end.
     */
    private final ArrayDeque<Worker> idle = new ArrayDeque<>();

    /**
     * The highest {@code usedNanos} that any share had when it got a thread. A share that was idle
     * starts again from at least this value.
     */
    private long floorNanos;

    private long arrivals;
    private long crowdedUntilNanos;
    private boolean isDispatchScheduled;
    private boolean isClosed;

    FairPool(
            Limits limits, ThreadFactory threads, ScheduledExecutorService scheduler, Clock clock) {
        this.limits = limits;
        this.threads = threads;
        this.scheduler = scheduler;
        this.clock = clock;
        this.crowdedUntilNanos = clock.monotonicNanos();
    }

    /** One keyspace's tasks. They start in the order in which they were added. */
    final class Share implements Executor {
        private final int runningMax;
        private final int waitingMax;
        private final Consumer<Throwable> onFault;
        private final ArrayDeque<Runnable> tasks = new ArrayDeque<>(2);
        private long usedNanos;
        private long lastTaskNanos;

        /**
         * A sequence number from when it became ready, which orders shares with equal times; 0
         * while it is not ready.
         */
        private long arrival;

        private int running;
        private boolean isCancelled;

        /**
         * @param waitingMax how many tasks may wait; further tasks are rejected
         * @param onFault gets what a task throws
         */
        Share(int runningMax, int waitingMax, Consumer<Throwable> onFault) {
            this.runningMax = runningMax;
            this.waitingMax = waitingMax;
            this.onFault = onFault;
        }

        @Override
        public void execute(Runnable task) {
            lock.lock();
            try {
                if (isCancelled || isClosed) {
                    throw new RejectedExecutionException("the keyspace has stopped");
                }
                if (tasks.size() >= waitingMax) {
                    throw new RejectedExecutionException(waitingMax + " tasks are waiting");
                }
                tasks.add(task);
                addToReady();
                dispatch();
            } finally {
                lock.unlock();
            }
        }

        /** Drops the waiting tasks, interrupts the running ones, and rejects new ones. */
        void cancel() {
            List<Runnable> dropped;
            lock.lock();
            try {
                isCancelled = true;
                removeFromReady();
                dropped = List.copyOf(tasks);
                tasks.clear();
                for (Worker worker : busy) {
                    if (equals(worker.share)) {
                        worker.thread.interrupt();
                    }
                }
            } finally {
                lock.unlock();
            }
            for (Runnable task : dropped) {
                if (task instanceof Future<?> awaited) {
                    awaited.cancel(false);
                }
            }
        }

        boolean isRunning() {
            lock.lock();
            try {
                return running > 0;
            } finally {
                lock.unlock();
            }
        }

        /**
         * Waits for the running tasks after {@link #cancel}, and returns whether all have ended in
         * time.
         */
        boolean awaitEnd(long timeoutNanos) throws InterruptedException {
            lock.lock();
            try {
                long leftNanos = timeoutNanos;
                while (running > 0 && leftNanos > 0) {
                    leftNanos = taskEnded.awaitNanos(leftNanos);
                }
                return running == 0;
            } finally {
                lock.unlock();
            }
        }

        /** Adds this share to the ready ones, if it has a task and may start it. */
        private void addToReady() {
            if (arrival == 0 && !tasks.isEmpty() && running < runningMax) {
                usedNanos = Math.max(usedNanos, floorNanos);
                arrival = ++arrivals;
                ready.add(this);
            }
        }

        private void removeFromReady() {
            if (arrival != 0) {
                ready.remove(this);
                arrival = 0;
            }
        }
    }

    private final class Worker {
        private final Thread thread = threads.newThread(this::run);
        private final Condition assigned = lock.newCondition();
        private @Nullable Share share;
        private @Nullable Runnable task;
        private long beginNanos;
        private long prechargedNanos;

        private void run() {
            lock.lock();
            try {
                while (awaitTask()) {
                    Share owner = Objects.requireNonNull(share);
                    runUnlocked(Objects.requireNonNull(task), owner);
                    finish(owner);
                }
                idle.remove(this);
            } finally {
                lock.unlock();
            }
        }

        private boolean awaitTask() {
            long leftNanos = IDLE_NANOS_MAX;
            while (task == null && !isClosed && leftNanos > 0) {
                try {
                    leftNanos = assigned.awaitNanos(leftNanos);
                } catch (InterruptedException _) {
                    // The interrupt is meant for a task that has been assigned but has not begun,
                    // so keep it for that task.
                    Thread.currentThread().interrupt();
                    break;
                }
            }
            return task != null;
        }

        private void runUnlocked(Runnable work, Share owner) {
            lock.unlock();
            try {
                work.run();
            } catch (Throwable fault) {
                owner.onFault.accept(fault);
            } finally {
                lock.lock();
            }
        }

        private void finish(Share owner) {
            // Clear the interrupt. Interrupts are sent under the lock, so none reaches another
            // keyspace's task.
            var _ = Thread.interrupted();
            owner.removeFromReady();
            owner.lastTaskNanos = clock.monotonicNanos() - beginNanos;
            owner.usedNanos += owner.lastTaskNanos - prechargedNanos;
            owner.running--;
            owner.addToReady();
            if (owner.isCancelled) {
                taskEnded.signalAll();
            }
            share = null;
            task = null;
            busy.remove(this);
            idle.push(this);
            dispatch();
        }

        private void assign(Share owner, long nowNanos) {
            owner.removeFromReady();
            floorNanos = Math.max(floorNanos, owner.usedNanos);
            share = owner;
            task = owner.tasks.remove();
            beginNanos = nowNanos;
            // Charge the duration of the share's last task in advance; finish corrects that.
            // Otherwise one share would take every thread that becomes free.
            prechargedNanos = owner.lastTaskNanos;
            owner.usedNanos += prechargedNanos;
            owner.running++;
            owner.addToReady();
            busy.add(this);
            assigned.signal();
        }
    }

    /** Gives the ready shares threads while there is room. Call this with the lock held. */
    private void dispatch() {
        while (!ready.isEmpty() && !isClosed) {
            boolean isFull = busy.size() >= limits.threadsMax();
            Share next =
                    !isFull
                            ? ready.first()
                            : limits.servesEveryShare() ? firstWithoutThread() : null;
            if (next == null) {
                return;
            }
            long now = clock.monotonicNanos();
            if (ready.size() >= CROWDED_SHARES_MIN) {
                crowdedUntilNanos = now + CROWDED_PERIOD_NANOS;
            }
            boolean isCrowded = now - crowdedUntilNanos < 0;
            boolean hasRoom = hasRoom(now, isFull, isCrowded);
            if (hasRoom && idle.isEmpty() && ThreadScheduling.mayHaveLowPriority()) {
                // A new thread would inherit this thread's low priority, and could never raise it.
                // So let the scheduler's thread start it.
                scheduler.execute(this::lockAndDispatch);
                return;
            }
            Worker worker = !hasRoom ? null : idle.isEmpty() ? newWorker() : idle.pop();
            if (worker == null) {
                // Look again later, when a running task may have become stuck.
                scheduleDispatch(
                        Math.max(limits.stuckNanos(), isCrowded ? LONG_TASK_NANOS / 4 : 0));
                return;
            }
            worker.assign(next, now);
        }
    }

    private @Nullable Share firstWithoutThread() {
        return ready.stream().filter(share -> share.running == 0).findFirst().orElse(null);
    }

    /**
     * Whether fewer tasks than the pool's width are running without being stuck. See {@link Limits}
     * and {@link #CROWDED_SHARES_MIN} for the cases in which a task is stuck only after {@link
     * #LONG_TASK_NANOS}.
     */
    private boolean hasRoom(long nowNanos, boolean isFull, boolean isCrowded) {
        int notStuck = 0;
        for (int i = 0; i < busy.size(); i++) {
            Worker worker = busy.get(i);
            boolean usesLongThreshold =
                    isFull || (isCrowded && Objects.requireNonNull(worker.share).running == 1);
            long stuckNanos =
                    Math.max(limits.stuckNanos(), usesLongThreshold ? LONG_TASK_NANOS : 0);
            notStuck += nowNanos - worker.beginNanos < stuckNanos ? 1 : 0;
        }
        return notStuck < limits.width();
    }

    private @Nullable Worker newWorker() {
        Worker worker = new Worker();
        try {
            worker.thread.start();
            return worker;
        } catch (OutOfMemoryError _) {
            // The system allows no more threads for now, so the task goes on waiting.
            return null;
        }
    }

    private void scheduleDispatch(long nanos) {
        if (!isDispatchScheduled) {
            isDispatchScheduled = true;
            var _ = scheduler.schedule(this::runScheduledDispatch, nanos, TimeUnit.NANOSECONDS);
        }
    }

    private void runScheduledDispatch() {
        lock.lock();
        try {
            isDispatchScheduled = false;
            dispatch();
        } finally {
            lock.unlock();
        }
    }

    private void lockAndDispatch() {
        lock.lock();
        try {
            dispatch();
        } finally {
            lock.unlock();
        }
    }

    /** How many tasks have a thread. */
    int runningCount() {
        lock.lock();
        try {
            return busy.size();
        } finally {
            lock.unlock();
        }
    }

    /** Starts no more tasks. Each thread ends after its current task. */
    @Override
    public void close() {
        lock.lock();
        try {
            isClosed = true;
            idle.forEach(worker -> worker.assigned.signal());
        } finally {
            lock.unlock();
        }
    }
}
