package dev.plinth.jmh.pagestore;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.stream.Stream;

/** Creates and deletes folders for a benchmark's files on the disk to measure. */
public final class BenchFolder {
    private BenchFolder() {}

    /**
     * Creates a folder whose name begins with {@code name}, in the directory that the property
     * plinth.bench.dir names, or else in the temporary directory.
     */
    static Path create(String name) throws IOException {
        String parent =
                System.getProperty("plinth.bench.dir", System.getProperty("java.io.tmpdir"));
        return Files.createTempDirectory(Path.of(parent), name);
    }

    /** Deletes a folder and its contents, if it exists. */
    public static void delete(Path folder) throws IOException {
        if (Files.exists(folder)) {
            try (Stream<Path> files = Files.walk(folder)) {
                for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(file);
                }
            }
        }
    }
}
