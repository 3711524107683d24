package dev.plinth.nativebench.measure;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The settings of {@code plinth disk bench}.
 *
 * @param directory the directory that is to hold a member's log; the benchmark creates its files in
 *     a new directory below it
 * @param neighbourDirectory directory for the neighbour, a background writer that disturbs the
 *     measured writes; may be equal to {@code directory}
 * @param seconds total time, without the preparation
 * @param sizes bytes per write
 * @param depths numbers of concurrent measured writers
 * @param interferences the kinds of load that the neighbour makes
 * @param writePaths the write methods to compare
 * @param fileBytes size of each of the four files that the methods write to
 * @param seed for the order of the methods, and the bytes to write
 */
public record BenchOptions(
        Path directory,
        Path neighbourDirectory,
        int seconds,
        List<Integer> sizes,
        List<Integer> depths,
        List<Interference> interferences,
        List<WritePath> writePaths,
        long fileBytes,
        long seed) {
    public static final long FILE_BYTES_MIN = 4 << 20;
    public static final long FILE_BYTES_MAX = 4L << 30;

    public BenchOptions {
        sizes = List.copyOf(sizes);
        depths = List.copyOf(depths);
        interferences = List.copyOf(interferences);
        writePaths = List.copyOf(writePaths);
        if (seconds < 1) {
            throw new IllegalArgumentException("the time must be at least a second");
        }
        if (sizes.isEmpty()
                || depths.isEmpty()
                || interferences.isEmpty()
                || writePaths.isEmpty()) {
            throw new IllegalArgumentException("nothing to measure");
        }
        if (fileBytes < FILE_BYTES_MIN || fileBytes > FILE_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "file size " + fileBytes + " is not " + FILE_BYTES_MIN + ".." + FILE_BYTES_MAX);
        }
    }

    /**
     * All combinations of size, depth and interference, in the order of the options. With the
     * default options, the loads that decide the disk's grade come first.
     */
    public List<DiskLoad> loads() {
        List<DiskLoad> loads = new ArrayList<>();
        for (int depth : depths) {
            for (int size : sizes) {
                for (Interference interference : interferences) {
                    loads.add(new DiskLoad(size, depth, interference));
                }
            }
        }
        return loads;
    }

    /**
     * Disk space needed: the four measured files, two for the neighbour, and one that is being
     * replaced.
     */
    long bytesNeeded() {
        return 7 * fileBytes;
    }
}
