package dev.plinth.walio.io;

import static dev.plinth.walio.io.SchedulingAttributes.CALLING_THREAD;
import static dev.plinth.walio.io.SchedulingAttributes.SCHED_IDLE;
import static dev.plinth.walio.io.SchedulingAttributes.SCHED_OTHER;
import static dev.plinth.walio.io.SchedulingAttributes.changePolicy;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Runs the whole process at idle priority ({@code SCHED_IDLE}) until this object is closed. Any
 * other thread of the same control group then takes the core at once, which no nice value ensures.
 *
 * <p>A busy machine gives such a process almost no CPU time, so it might never get to {@link
 * #close}. A timer thread therefore keeps its priority, and restores the others after a time limit.
 *
 * <p>Linux lets a thread return from idle priority only with {@code CAP_SYS_NICE}, or if {@code
 * RLIMIT_NICE} allows its nice value. Otherwise this class changes nothing. Only one instance may
 * be open at a time.
 */
public final class IdlePriority implements AutoCloseable {
    private static final String TIMER_THREAD = "idle-priority";

    /** The JVM's thread for signals keeps its priority too, so that SIGTERM works promptly. */
    private static final List<String> NEVER_LOWERED = List.of(TIMER_THREAD, "Signal Dispatch");

    private final CountDownLatch closed = new CountDownLatch(1);

    // Guarded by this object's lock.
    private boolean isPermitted;

    private IdlePriority() {}

    /** Lowers the process's threads, and those that they start, for at most this long. */
    public static IdlePriority forAtMost(Duration limit) {
        IdlePriority priority = new IdlePriority();
        CompletableFuture<Void> begun = new CompletableFuture<>();
        Thread.ofPlatform()
                .daemon()
                .name(TIMER_THREAD)
                .start(() -> priority.runTimer(limit, begun));
        begun.join();
        return priority;
    }

    /** Whether Linux has permitted the change. If not, all threads have kept their priority. */
    public synchronized boolean isPermitted() {
        return isPermitted;
    }

    private void runTimer(Duration limit, CompletableFuture<Void> begun) {
        try {
            lowerIfReversible();
            begun.complete(null);
            if (isPermitted() && !closed.await(limit.toNanos(), TimeUnit.NANOSECONDS)) {
                restore();
            }
        } catch (IOException | InterruptedException _) {
            // close() restores any thread that is still lowered, and reports a failure.
        } finally {
            begun.complete(null);
        }
    }

    private synchronized void lowerIfReversible() throws IOException {
        // Fail before any change if the threads cannot be listed.
        var _ = ProcessThreads.all();
        // The timer thread tries the way back on itself, because nothing needs it if that fails.
        isPermitted =
                changePolicy(CALLING_THREAD, SCHED_OTHER, SCHED_IDLE)
                        && changePolicy(CALLING_THREAD, SCHED_IDLE, SCHED_OTHER);
        if (isPermitted) {
            changeAll(SCHED_OTHER, SCHED_IDLE);
        }
    }

    private synchronized void restore() throws IOException {
        if (isPermitted) {
            changeAll(SCHED_IDLE, SCHED_OTHER);
        }
    }

    /** Repeats until no thread changes, because a new thread inherits the policy of its parent. */
    private static void changeAll(int from, int to) throws IOException {
        boolean hasChanged;
        do {
            hasChanged = false;
            for (ProcessThreads.NativeThread thread : ProcessThreads.all()) {
                if (to != SCHED_IDLE || !thread.hasNamePrefix(NEVER_LOWERED)) {
                    hasChanged |= changePolicy(thread.id(), from, to);
                }
            }
        } while (hasChanged);
    }

    /**
     * Gives all threads their usual priority again.
     *
     * @throws IOException if the threads cannot be listed, so that some may still be lowered
     */
    @Override
    public void close() throws IOException {
        if (isPermitted()) {
            // The caller goes first, so that a busy machine does not delay the rest.
            boolean _ = changePolicy(CALLING_THREAD, SCHED_IDLE, SCHED_OTHER);
        }
        closed.countDown();
        restore();
    }
}
