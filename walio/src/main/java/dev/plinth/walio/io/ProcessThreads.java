package dev.plinth.walio.io;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds this process's threads as the kernel sees them, including the JVM's compilers and garbage
 * collector.
 */
final class ProcessThreads {
    private static final Path THREADS = Path.of("/proc/self/task");

    /**
     * A thread that was found.
     *
     * @param id the kernel's thread id
     * @param stat the content of its {@code stat} file: {@code ID (NAME) FIELDS…}; empty if the
     *     thread has just ended
     */
    record NativeThread(int id, String stat) {
        boolean hasNamePrefix(List<String> prefixes) {
            for (String prefix : prefixes) {
                if (stat.startsWith(prefix, stat.indexOf('(') + 1)) {
                    return true;
                }
            }
            return false;
        }
    }

    private ProcessThreads() {}

    static List<NativeThread> all() throws IOException {
        List<NativeThread> found = new ArrayList<>();
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(THREADS)) {
            for (Path thread : threads) {
                int id = Integer.parseInt(thread.getFileName().toString());
                found.add(new NativeThread(id, readStat(thread)));
            }
        }
        return found;
    }

    /** The threads whose name starts with one of the prefixes. */
    static List<NativeThread> withNamePrefix(List<String> prefixes) throws IOException {
        List<NativeThread> found = all();
        found.removeIf(thread -> !thread.hasNamePrefix(prefixes));
        return found;
    }

    /** Reads a thread's {@code stat} file. Returns an empty string if the thread has just ended. */
    private static String readStat(Path thread) {
        try {
            return Files.readString(thread.resolve("stat"), StandardCharsets.ISO_8859_1);
        } catch (IOException _) {
            return "";
        }
    }
}
