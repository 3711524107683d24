package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.function.Consumer;

/** Reads and changes a thread's scheduling policy and time slice, with {@code sched_setattr(2)}. */
final class SchedulingAttributes {
    /** Stands for the calling thread in place of a thread ID. */
    static final int CALLING_THREAD = 0;

    /** Linux's default policy. */
    static final int SCHED_OTHER = 0;

    /** The policy of a thread that gives its core to any other thread at once. */
    static final int SCHED_IDLE = 5;

    // The size of the first version of struct sched_attr, and the offsets of two of its fields.
    private static final int ATTRIBUTES_BYTES = 48;
    private static final int POLICY_OFFSET = 4;
    private static final int SLICE_OFFSET = 24;

    private static final CFunction SYSCALL = CFunction.named("syscall");

    private SchedulingAttributes() {}

    /** The thread's time slice; 0 if the kernel does not say. */
    static long sliceNanos(int thread) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment attributes = arena.allocate(ATTRIBUTES_BYTES, Long.BYTES);
            return read(thread, attributes) ? attributes.get(JAVA_LONG, SLICE_OFFSET) : 0;
        }
    }

    /** Whether the thread exists and has this policy. */
    static boolean hasPolicy(int thread, int policy) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment attributes = arena.allocate(ATTRIBUTES_BYTES, Long.BYTES);
            return read(thread, attributes) && attributes.get(JAVA_INT, POLICY_OFFSET) == policy;
        }
    }

    /** Sets the time slice if the thread has the default policy, and returns whether it did. */
    static boolean setSlice(int thread, long nanos) {
        return update(thread, SCHED_OTHER, fields -> fields.set(JAVA_LONG, SLICE_OFFSET, nanos));
    }

    /** Changes the thread's policy if it is {@code from}, and returns whether it did. */
    static boolean changePolicy(int thread, int from, int to) {
        return update(thread, from, fields -> fields.set(JAVA_INT, POLICY_OFFSET, to));
    }

    private static boolean update(int thread, int expectedPolicy, Consumer<MemorySegment> change) {
        try (Arena arena = Arena.ofConfined()) {
            // Read the attributes first, because the call sets all of them, including the nice
            // value.
            MemorySegment attributes = arena.allocate(ATTRIBUTES_BYTES, Long.BYTES);
            if (!read(thread, attributes)
                    || attributes.get(JAVA_INT, POLICY_OFFSET) != expectedPolicy) {
                return false;
            }
            change.accept(attributes);
            return syscall(OptionalCall.SCHED_SETATTR, thread, attributes, /* sizeOrFlags= */ 0);
        }
    }

    private static boolean read(int thread, MemorySegment attributes) {
        return syscall(OptionalCall.SCHED_GETATTR, thread, attributes, ATTRIBUTES_BYTES);
    }

    /**
     * Makes a system call by its number, and returns whether it has succeeded. The number is needed
     * because the C library has functions for these calls only since 2025.
     */
    private static boolean syscall(
            OptionalCall call, long thread, MemorySegment attributes, long sizeOrFlags) {
        return call.isSurvivable()
                && SYSCALL.callWithMemory(
                                attributes, call.number, thread, attributes.address(), sizeOrFlags)
                        == 0;
    }
}
