package dev.plinth.walio.io;

import static dev.plinth.walio.io.SchedulingAttributes.CALLING_THREAD;

import java.io.IOException;
import java.util.List;

/**
 * Sets a thread's <em>time slice</em>: how long Linux lets it run at a time. A waking thread
 * preempts the running one at once if its own slice is shorter. Otherwise it may wait for the next
 * timer tick, which can be 4 ms away. Unlike a priority, a slice does not change a thread's share
 * of a busy core, so nobody starves. Setting it needs no privileges, and new threads inherit it.
 * Kernels before 6.12 ignore it.
 *
 * <p>A thread whose scheduling policy is not the default is left alone.
 */
public final class TimeSlices {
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
            changed += SchedulingAttributes.setSlice(thread.id(), nanos) ? 1 : 0;
        }
        return changed;
    }

    /** Sets the slice of the calling platform thread. Returns false if that is not allowed. */
    public static boolean setOwn(long nanos) {
        return SchedulingAttributes.setSlice(CALLING_THREAD, nanos);
    }

    /** The slice of the calling thread; 0 if the kernel does not say. */
    static long ownSliceNanos() {
        return SchedulingAttributes.sliceNanos(CALLING_THREAD);
    }
}
