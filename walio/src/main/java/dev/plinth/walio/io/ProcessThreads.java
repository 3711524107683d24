package dev.plinth.walio.io;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Finds this process's threads as the kernel sees them, including those of the virtual machine. */
final class ProcessThreads {
    private static final Path THREADS = Path.of("/proc/self/task");

    /**
     * A thread that was found.
     *
     * @param id the kernel's thread id
     * @param status the content of its {@code stat} file: {@code ID (NAME) FIELDS…}
     */
    record Found(int id, String status) {}

    private ProcessThreads() {}

    /** The threads whose name starts with one of the prefixes. */
    static List<Found> named(List<String> prefixes) throws IOException {
        List<Found> found = new ArrayList<>();
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(THREADS)) {
            for (Path thread : threads) {
                String status = status(thread);
                if (hasName(status, prefixes)) {
                    found.add(new Found(Integer.parseInt(thread.getFileName().toString()), status));
                }
            }
        }
        return found;
    }

    private static boolean hasName(String status, List<String> prefixes) {
        for (String prefix : prefixes) {
            if (status.startsWith(prefix, status.indexOf('(') + 1)) {
                return true;
            }
        }
        return false;
    }

    /** Reads a thread's {@code stat} file. Returns an empty string if the thread has just ended. */
    private static String status(Path thread) {
        try {
            return Files.readString(thread.resolve("stat"), StandardCharsets.ISO_8859_1);
        } catch (IOException _) {
            return "";
        }
    }
}
