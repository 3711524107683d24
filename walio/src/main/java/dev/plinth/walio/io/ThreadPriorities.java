package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.invoke.MethodHandle;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Changes the priorities of this process's threads, including those of the virtual machine. Java's
 * own priorities have no effect on Linux.
 */
public final class ThreadPriorities {
    private static final Path THREADS = Path.of("/proc/self/task");

    /** For {@code setpriority(2)}. On Linux, the process with this id is a single thread. */
    private static final int PRIO_PROCESS = 0;

    /** The position of the nice value among the fields after the name in a thread's status. */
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
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(THREADS)) {
            for (Path thread : threads) {
                String status = status(thread);
                if (status.startsWith(prefix, status.indexOf('(') + 1)) {
                    int id = Integer.parseInt(thread.getFileName().toString());
                    changed += setNice(id, nice(status) + steps) ? 1 : 0;
                }
            }
        }
        return changed;
    }

    /** Returns {@code ID (NAME) FIELDS…}, or nothing if the thread has just ended. */
    private static String status(Path thread) {
        try {
            return Files.readString(thread.resolve("stat"), StandardCharsets.ISO_8859_1);
        } catch (IOException _) {
            return "";
        }
    }

    static int nice(String status) {
        return Integer.parseInt(
                status.substring(status.lastIndexOf(')') + 2).split(" ", -1)[NICE_FIELD]);
    }

    private static boolean setNice(int thread, int nice) {
        Linker linker = Linker.nativeLinker();
        MethodHandle setPriority =
                linker.downcallHandle(
                        linker.defaultLookup().findOrThrow("setpriority"),
                        FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, JAVA_INT));
        try {
            return (int) setPriority.invokeExact(PRIO_PROCESS, thread, nice) == 0;
        } catch (Throwable e) {
            throw new IllegalStateException("setpriority", e);
        }
    }
}
