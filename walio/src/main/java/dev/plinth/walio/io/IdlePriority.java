package dev.plinth.walio.io;

import static dev.plinth.walio.io.SchedulingAttributes.CALLING_THREAD;
import static dev.plinth.walio.io.SchedulingAttributes.SCHED_IDLE;
import static dev.plinth.walio.io.SchedulingAttributes.SCHED_OTHER;
import static dev.plinth.walio.io.SchedulingAttributes.changePolicy;
import static dev.plinth.walio.io.SchedulingAttributes.hasPolicy;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Runs the whole process at idle priority ({@code SCHED_IDLE}) until this object is closed. Any
 * other thread of the same control group then takes the core at once, which no nice value ensures.
 *
 * <p>A busy machine gives such a process almost no CPU time, so it could neither finish its work
 * nor exit. A watchdog thread therefore keeps its priority. After each second in which the process
 * has used less than a tenth of a core, it gives all threads their usual priority for the next
 * second.
 *
 * <p>Linux lets a thread return from idle priority only with {@code CAP_SYS_NICE}, or if {@code
 * RLIMIT_NICE} allows its nice value. Otherwise this class changes nothing. Only one instance may
 * be open at a time.
 */
public final class IdlePriority implements AutoCloseable {
    private static final String WATCHDOG_THREAD = "idle-priority";
    private static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long CPU_NANOS_MIN = PERIOD_NANOS / 10;

    /**
     * The garbage collector's threads keep their priority too, because the watchdog waits for them.
     */
    private static final List<String> NEVER_LOWERED =
            List.of(WATCHDOG_THREAD, "VM Thread", "GC Thread");

    private final CountDownLatch closed = new CountDownLatch(1);

    // Guarded by this object's lock.
    private boolean isPermitted;
    private boolean isLowered;

    private IdlePriority() {}

    /** Lowers the process's threads, and those that they start. */
    public static IdlePriority begin() {
        ProcessHandle process = ProcessHandle.current();
        return begin(() -> process.info().totalCpuDuration().orElse(Duration.ZERO).toNanos());
    }

    /** Like {@link #begin()}. {@code cpuNanos} returns the CPU time that the process has used. */
    static IdlePriority begin(LongSupplier cpuNanos) {
        IdlePriority priority = new IdlePriority();
        CompletableFuture<Void> begun = new CompletableFuture<>();
        Thread.ofPlatform()
                .daemon()
                .name(WATCHDOG_THREAD)
                .start(() -> priority.runWatchdog(cpuNanos, begun));
        begun.join();
        return priority;
    }

    /** Whether Linux has permitted the change. If not, all threads have kept their priority. */
    public synchronized boolean isPermitted() {
        return isPermitted;
    }

    private void runWatchdog(LongSupplier cpuNanos, CompletableFuture<Void> begun) {
        try {
            long lastCpuNanos = cpuNanos.getAsLong();
            lowerIfReversible();
            begun.complete(null);
            while (isPermitted() && !closed.await(PERIOD_NANOS, TimeUnit.NANOSECONDS)) {
                long usedNanos = cpuNanos.getAsLong() - lastCpuNanos;
                lastCpuNanos += usedNanos;
                if (usedNanos < CPU_NANOS_MIN) {
                    restore();
                } else {
                    lower();
                }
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
        // The watchdog tries to leave idle priority itself, because nothing needs it if that fails.
        isPermitted =
                changePolicy(CALLING_THREAD, SCHED_OTHER, SCHED_IDLE)
                        && changePolicy(CALLING_THREAD, SCHED_IDLE, SCHED_OTHER);
        lower();
    }

    private synchronized void lower() throws IOException {
        if (isPermitted && !isLowered && closed.getCount() > 0) {
            isLowered = true;
            changeAll(SCHED_OTHER, SCHED_IDLE);
        }
    }

    private synchronized void restore() throws IOException {
        if (isPermitted) {
            changeAll(SCHED_IDLE, SCHED_OTHER);
            isLowered = false;
        }
    }

    /** Linux checks the permission anew each time, and a nice value or limit may have changed. */
    private synchronized void requireRestored() throws IOException {
        for (ProcessThreads.NativeThread thread : ProcessThreads.all()) {
            // A thread that was starting during the restore may have got its parent's old policy.
            if (!changePolicy(thread.id(), SCHED_IDLE, SCHED_OTHER)
                    && hasPolicy(thread.id(), SCHED_IDLE)) {
                throw new IOException(
                        "thread "
                                + thread.id()
                                + " may not leave idle priority; its nice value or the nice limit"
                                + " of the process has changed");
            }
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
     * @throws IOException if a thread may still be lowered, because Linux has refused the change or
     *     the threads cannot be listed
     */
    @Override
    public void close() throws IOException {
        closed.countDown();
        if (isPermitted()) {
            // The caller goes first, so that a busy machine does not delay the rest.
            boolean _ = changePolicy(CALLING_THREAD, SCHED_IDLE, SCHED_OTHER);
            restore();
            requireRestored();
        }
    }
}
