package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;

/**
 * Sets a thread's <em>time slice</em>: how long Linux lets it run at a time. A waking thread
 * preempts the running one at once if its own slice is shorter. Otherwise it may wait for the next
 * timer tick, which can be 4 ms away. Unlike a priority, a slice does not change a thread's share
 * of a busy core, so nobody starves. Setting it needs no privileges, and new threads inherit it.
 * Kernels before 6.12 ignore it.
 */
public final class TimeSlices {
    // The size of the first version of struct sched_attr, and the offsets of two of its fields.
    private static final int ATTRIBUTES_BYTES = 48;
    private static final int POLICY_OFFSET = 4;
    private static final int RUNTIME_OFFSET = 24;

    private static final int SCHED_OTHER = 0;
    private static final int CALLING_THREAD = 0;

    private static final CFunction SYSCALL = CFunction.named("syscall");

    private TimeSlices() {}

    /**
     * Sets the slice of the threads whose name starts with one of the prefixes.
     *
     * @param prefixes at most 15 characters each, because the kernel keeps no more of a name
     * @param nanos between 0.1 and 100 ms
     * @return how many threads were changed
     * @throws IOException if the threads cannot be listed
     */
    public static int set(List<String> prefixes, long nanos) throws IOException {
        int changed = 0;
        for (ProcessThreads.NativeThread thread : ProcessThreads.withNamePrefix(prefixes)) {
            changed += set(thread.id(), nanos) ? 1 : 0;
        }
        return changed;
    }

    /** Sets the slice of the calling platform thread. Returns false if that is not allowed. */
    public static boolean setOwn(long nanos) {
        return set(CALLING_THREAD, nanos);
    }

    /** The slice of the calling thread; 0 if the kernel does not say. */
    static long ownSliceNanos() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment attributes = arena.allocate(ATTRIBUTES_BYTES, Long.BYTES);
            return readAttributes(CALLING_THREAD, attributes)
                    ? attributes.get(JAVA_LONG, RUNTIME_OFFSET)
                    : 0;
        }
    }

    private static boolean set(int thread, long nanos) {
        try (Arena arena = Arena.ofConfined()) {
            // Read the attributes first, because the call sets all of them, including the nice
            // value. A thread with another scheduling policy is left alone: the operator has chosen
            // that.
            MemorySegment attributes = arena.allocate(ATTRIBUTES_BYTES, Long.BYTES);
            if (!readAttributes(thread, attributes)
                    || attributes.get(JAVA_INT, POLICY_OFFSET) != SCHED_OTHER) {
                return false;
            }
            attributes.set(JAVA_LONG, RUNTIME_OFFSET, nanos);
            return syscall(OptionalCall.SCHED_SETATTR, thread, attributes, /* sizeOrFlags= */ 0);
        }
    }

    private static boolean readAttributes(int thread, MemorySegment attributes) {
        return syscall(OptionalCall.SCHED_GETATTR, thread, attributes, ATTRIBUTES_BYTES);
    }

    /**
     * Makes a system call by its number, and returns whether it has succeeded. The number is needed
     * because the C library has functions for these calls only since 2025.
     */
    private static boolean syscall(
            OptionalCall call, long thread, MemorySegment attributes, long sizeOrFlags) {
        // Skip the call if a seccomp filter might kill the process for it.
        return call.isSurvivable()
                && SYSCALL.callWithMemory(
                                attributes, call.number, thread, attributes.address(), sizeOrFlags)
                        == 0;
    }
}
