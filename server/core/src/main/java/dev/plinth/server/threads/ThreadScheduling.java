package dev.plinth.server.threads;

import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.ThreadPriorities;
import dev.plinth.walio.io.TimeSlices;
import java.io.IOException;
import java.util.List;

/**
 * Tells the kernel which threads a request waits for, and which do work that can wait. It does so
 * by setting the time slices and priorities of threads, including the JVM's JIT compilers. A member
 * works without this, so failures are only logged.
 */
public final class ThreadScheduling {
    /**
     * The nice value of the JVM's optimizing compiler (C2) after a start. On a busy core, the
     * compiler then gets a fifth as much time as another thread.
     */
    private static final int INITIAL_C2_NICE = 7;

    // The compilers' nice values in a process that warms up before a take-over.
    private static final int FINAL_C1_NICE = 10;
    private static final int FINAL_C2_NICE = 15;

    // The thread names of the JVM's two JIT compilers: the quick C1 and the optimizing C2.
    private static final String C1_THREAD = "C1 Compiler";
    private static final String C2_THREAD = "C2 Compiler";

    /**
     * The nice value of the threads that do background work for keyspaces. It leaves them a third
     * of another thread's share.
     */
    private static final int BACKGROUND_NICE = 5;

    // The time slices that threads ask Linux for. A thread with a shorter slice may preempt one
    // with a longer slice. The short slice is long enough for one round of an event loop, and is
    // below the kernel's default for two cores. The long slice is barely longer, because a thread
    // that cannot preempt the running thread must wait until that thread's slice ends, even while
    // another core is idle.
    private static final long SHORT_SLICE_NANOS = 1_000_000;
    private static final long LONG_SLICE_NANOS = 1_100_000;

    /**
     * The threads that requests wait for, which get the short slice. "VM Thread" collects garbage.
     */
    private static final List<String> SHORT_SLICE_THREADS =
            List.of("raft-loop", "wal-writer", "apply-loop", "VM Thread");

    /**
     * The threads with background work, which get the long slice. The quick compiler is not among
     * them, because after a start, requests run in the JVM's interpreter until it has compiled
     * their code.
     */
    private static final List<String> LONG_SLICE_THREADS =
            List.of(C2_THREAD, "committer", "compactor", "wal-filler", "scrub", "backup-");

    private static final ThreadLocal<Boolean> IS_LOWERED = ThreadLocal.withInitial(() -> false);

    private ThreadScheduling() {}

    /**
     * Makes the optimizing compiler give way to the member's threads. It has many seconds of work
     * after a start, and requests would wait for its core. The quick compiler keeps its priority,
     * because without it, requests are interpreted.
     */
    public static void lowerOptimizingCompiler(Log log) {
        lowerCompilerPriority(C2_THREAD, INITIAL_C2_NICE, log);
    }

    /**
     * Lowers the priorities of both compilers for good. Call this once, in a new process that warms
     * up before it takes over from an old one, whose clients need the cores meanwhile. A process at
     * idle priority does not need it.
     */
    public static void setFinalCompilerPriorities(Log log) {
        lowerCompilerPriority(C1_THREAD, FINAL_C1_NICE, log);
        // lowerOptimizingCompiler has already added INITIAL_C2_NICE.
        lowerCompilerPriority(C2_THREAD, FINAL_C2_NICE - INITIAL_C2_NICE, log);
    }

    /** Whether the optimizing compiler has work; false if the system does not say. */
    public static boolean isOptimizingCompilerBusy() {
        try {
            return ThreadPriorities.wantsCore(C2_THREAD);
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Adds to a compiler's nice value. Synchronized, because it reads a priority and then sets it.
     */
    private static synchronized void lowerCompilerPriority(
            String compiler, int niceIncrement, Log log) {
        try {
            var _ = TimeSlices.set(List.of(compiler), LONG_SLICE_NANOS);
            var _ = ThreadPriorities.lower(compiler, niceIncrement);
        } catch (IOException | RuntimeException e) {
            log.debug("did not lower the compiler", "error", String.valueOf(e.getMessage()));
        }
    }

    /**
     * Sets the time slices so that requests can preempt background work. Use this only if the
     * member has the process to itself.
     */
    public static void setSlices(Log log) {
        try {
            var _ = TimeSlices.set(SHORT_SLICE_THREADS, SHORT_SLICE_NANOS);
            var _ = TimeSlices.set(LONG_SLICE_THREADS, LONG_SLICE_NANOS);
        } catch (IOException | RuntimeException e) {
            log.debug("did not set time slices", "error", String.valueOf(e.getMessage()));
        }
    }

    /**
     * Wraps a thread's whole work, so that the thread first asks for the short time slice. Use this
     * for a thread that requests wait for, and that may start at any time.
     */
    public static Runnable withShortSlice(Runnable work) {
        return withSlice(SHORT_SLICE_NANOS, work);
    }

    /**
     * Wraps a thread's whole work, so that the thread first asks for the long time slice. It would
     * otherwise inherit the short one if an event loop has started it.
     */
    public static Runnable withLongSlice(Runnable work) {
        return withSlice(LONG_SLICE_NANOS, work);
    }

    /**
     * Like {@link #withLongSlice}, and the thread also lowers its priority by {@link
     * #BACKGROUND_NICE}.
     */
    public static Runnable inBackground(Runnable work) {
        return withLongSlice(() -> {
            IS_LOWERED.set(ThreadPriorities.lowerOwn(BACKGROUND_NICE));
            work.run();
        });
    }

    /**
     * Whether this thread may have a low priority, which a thread that it starts would inherit.
     * This is always true for a virtual thread, because a background thread may have started its
     * carrier.
     */
    public static boolean mayHaveLowPriority() {
        return Thread.currentThread().isVirtual() || IS_LOWERED.get();
    }

    private static Runnable withSlice(long nanos, Runnable work) {
        return () -> {
            var _ = TimeSlices.setOwn(nanos);
            work.run();
        };
    }
}
