package dev.plinth.server.threads;

import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.ThreadPriorities;
import dev.plinth.walio.io.TimeSlices;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * Tells the kernel which threads a request waits for, and which do work that can wait. A member
 * works without this, so failures are only logged.
 */
public final class ThreadScheduling {
    /**
     * The optimizing compiler's nice value after a start. It leaves the compiler a fifth of the
     * share that another thread has of a busy core.
     */
    private static final int COMPILER_NICE = 7;

    // The compilers' final nice values, once no request waits for their work.
    private static final int SETTLED_QUICK_NICE = 10;
    private static final int SETTLED_OPTIMIZING_NICE = 15;

    // The names of the threads of the JVM's two JIT compilers.
    private static final String QUICK = "C1 Compiler";
    private static final String OPTIMIZING = "C2 Compiler";

    /**
     * The nice value of the threads that write files in the background. It leaves them a third of
     * another thread's share.
     */
    private static final int WRITER_NICE = 5;

    // The time slices that threads ask Linux for. A thread with a shorter slice may preempt one
    // with a longer slice. The short slice is long enough for one round of work of a socket's
    // thread, and is
    // below the kernel's default for two cores. The long one is barely longer, because a thread
    // that cannot preempt it has to wait for its end, even while another core is idle.
    private static final long SHORT_SLICE_NANOS = 1_000_000;
    private static final long LONG_SLICE_NANOS = 1_100_000;

    /**
     * The threads that requests wait for, which get the short slice. "VM Thread" collects garbage.
     */
    private static final List<String> URGENT =
            List.of("raft-loop", "wal-writer", "apply-loop", "VM Thread");

    /**
     * The threads with background work, which get the long slice. The quick compiler is not among
     * them, because after a start, requests are interpreted until it is done.
     */
    private static final List<String> PATIENT =
            List.of(OPTIMIZING, "committer", "compactor", "wal-filler", "scrub", "backup-");

    private static final List<String> WRITERS = List.of("committer", "wal-filler");

    /**
     * The compilers that have their final priority. The compilers outlive a member that restarts
     * within this process, and must not be lowered twice.
     */
    private static final Set<String> SETTLED = ConcurrentHashMap.newKeySet();

    private static final ThreadLocal<Boolean> IS_LOWERED = ThreadLocal.withInitial(() -> false);

    private ThreadScheduling() {}

    /**
     * Makes the optimizing compiler give way to the member's threads. It has many seconds of work
     * after a start, and requests would wait for its core. The quick compiler keeps its priority,
     * because without it, requests are interpreted.
     */
    public static void lowerCompiler(Log log) {
        lower(OPTIMIZING, COMPILER_NICE, log);
    }

    /**
     * Returns a detector for each compiler, which lowers it to nice 10 or 15 once it is idle. Use
     * this only if the member has the process to itself.
     */
    public static List<CompilerIdleDetector> compilers(LongSupplier operations, Log log) {
        // On one core, the launcher makes the compilers wait much longer, so an idle one may not
        // have begun its work.
        return Runtime.getRuntime().availableProcessors() == 1
                ? List.of()
                : List.of(
                        settling(QUICK, operations, /* operationsMin= */ 1_000, log),
                        settling(OPTIMIZING, operations, /* operationsMin= */ 10_000, log));
    }

    private static CompilerIdleDetector settling(
            String name, LongSupplier operations, long operationsMin, Log log) {
        return new CompilerIdleDetector(
                operations, operationsMin, () -> isBusy(name), () -> settle(name, log));
    }

    /**
     * Gives both compilers their final priorities now. This is for a new process that warms up
     * before it takes over from an old one, whose clients need the cores meanwhile.
     */
    public static void settleCompilers(Log log) {
        settle(QUICK, log);
        settle(OPTIMIZING, log);
    }

    private static void settle(String compiler, Log log) {
        if (SETTLED.add(compiler)) {
            // lower() adds to the nice value, and lowerCompiler has already added COMPILER_NICE for
            // the optimizing compiler.
            int steps =
                    compiler.equals(QUICK)
                            ? SETTLED_QUICK_NICE
                            : SETTLED_OPTIMIZING_NICE - COMPILER_NICE;
            lower(compiler, steps, log);
        }
    }

    /** Whether the optimizing compiler has work; false if the system does not say. */
    public static boolean isOptimizing() {
        try {
            return ThreadPriorities.wantsCore(OPTIMIZING);
        } catch (IOException _) {
            return false;
        }
    }

    private static boolean isBusy(String compiler) {
        try {
            return ThreadPriorities.wantsCore(compiler);
        } catch (IOException _) {
            return true;
        }
    }

    /**
     * Adds to a compiler's nice value. Synchronized, because it reads a priority and then sets it.
     */
    private static synchronized void lower(String compiler, int steps, Log log) {
        try {
            var _ = TimeSlices.set(List.of(compiler), LONG_SLICE_NANOS);
            var _ = ThreadPriorities.lower(compiler, steps);
        } catch (IOException | RuntimeException e) {
            log.debug("did not lower the compiler", "error", String.valueOf(e.getMessage()));
        }
    }

    /**
     * Sets the time slices so that requests can preempt background work, and lowers the priority of
     * the threads that write files. Use this only if the member has the process to itself.
     */
    public static void setSlices(Log log) {
        try {
            var _ = TimeSlices.set(URGENT, SHORT_SLICE_NANOS);
            var _ = TimeSlices.set(PATIENT, LONG_SLICE_NANOS);
            for (String writer : WRITERS) {
                var _ = ThreadPriorities.lower(writer, WRITER_NICE);
            }
        } catch (IOException | RuntimeException e) {
            log.debug("did not set time slices", "error", String.valueOf(e.getMessage()));
        }
    }

    /**
     * Wraps a thread's whole work, so that the thread first asks for the short time slice. Use this
     * for a thread that requests wait for, and that may start at any time.
     */
    public static Runnable urgently(Runnable work) {
        return withSlice(SHORT_SLICE_NANOS, work);
    }

    /**
     * Wraps a thread's whole work, so that the thread first asks for the long time slice. It would
     * otherwise inherit the short one if a socket's thread has started it.
     */
    public static Runnable patiently(Runnable work) {
        return withSlice(LONG_SLICE_NANOS, work);
    }

    /** Like {@link #patiently}, and the thread also lowers its priority by {@link #WRITER_NICE}. */
    public static Runnable inBackground(Runnable work) {
        return patiently(() -> {
            IS_LOWERED.set(ThreadPriorities.lowerOwn(WRITER_NICE));
            work.run();
        });
    }

    /**
     * Whether this thread may have a low priority, which a thread that it starts would inherit.
     * This is always true for a virtual thread, because a background thread may have started its
     * carrier.
     */
    public static boolean isInBackground() {
        return Thread.currentThread().isVirtual() || IS_LOWERED.get();
    }

    private static Runnable withSlice(long nanos, Runnable work) {
        return () -> {
            var _ = TimeSlices.setOwn(nanos);
            work.run();
        };
    }
}
