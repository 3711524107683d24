package dev.plinth.walio.io;

import java.io.IOException;
import java.util.List;

/**
 * Changes the priorities of this process's threads, including those of the virtual machine. Java's
 * own priorities have no effect on Linux. This class also tells whether a thread is running or
 * waiting for a core.
 */
public final class ThreadPriorities {
    /**
     * Tells {@code setpriority(2)} that its id argument names a process. On Linux, that affects
     * only the one thread with this id.
     */
    private static final int PRIO_PROCESS = 0;

    private static final int CALLING_THREAD = 0;

    /**
     * The index of the nice value in a thread's {@code stat} file, counted from the field after the
     * name.
     */
    private static final int NICE_FIELD = 16;

    private ThreadPriorities() {}

    /**
     * Lowers the priority of the threads whose name starts with a prefix. That needs no privileges.
     *
     * @param prefix at most 15 characters, because the kernel keeps no more of a name
     * @param steps added to the nice value; each one costs a fifth of the thread's share of a busy
     *     core
     * @return how many threads were changed
     * @throws IOException if the threads cannot be listed
     */
    public static int lower(String prefix, int steps) throws IOException {
        int changed = 0;
        for (ProcessThreads.NativeThread thread : ProcessThreads.withNamePrefix(List.of(prefix))) {
            changed += setNice(thread.id(), nice(thread.stat()) + steps) ? 1 : 0;
        }
        return changed;
    }

    /** Like {@link #lower}, for the calling platform thread. Returns false if that has failed. */
    public static boolean lowerOwn(int steps) {
        // A sandbox may kill the process for this call.
        if (!OptionalCall.GETPRIORITY.isSurvivable()) {
            return false;
        }
        int nice = (int) CFunction.named("getpriority").call(PRIO_PROCESS, CALLING_THREAD, 0, 0);
        return setNice(CALLING_THREAD, nice + steps);
    }

    /**
     * Whether a thread whose name starts with a prefix runs, or waits for a core.
     *
     * @throws IOException if the threads cannot be listed
     */
    public static boolean wantsCore(String prefix) throws IOException {
        // A stat file reads "ID (NAME) STATE ...", and the state R means running or runnable.
        return ProcessThreads.withNamePrefix(List.of(prefix)).stream()
                .map(ProcessThreads.NativeThread::stat)
                .anyMatch(stat -> stat.startsWith("R", stat.lastIndexOf(')') + 2));
    }

    /** Parses the nice value from the content of a thread's {@code stat} file. */
    static int nice(String stat) {
        return Integer.parseInt(
                stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[NICE_FIELD]);
    }

    private static boolean setNice(int thread, int nice) {
        return OptionalCall.SETPRIORITY.isSurvivable()
                && (int) CFunction.named("setpriority").call(PRIO_PROCESS, thread, nice, 0) == 0;
    }
}
