package dev.plinth.walio;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.nio.file.Path;
import java.util.regex.Pattern;

/**
 * Names and removes the temporary files in the directory of a write-ahead log. After a crash, etcd
 * or an older release may find them.
 *
 * <p>etcd takes {@code 0.tmp} and {@code 1.tmp} as its next segments without emptying them. Our
 * next segment has one of these names too, so that etcd puts its space to use. In a directory that
 * has a log, such a file must therefore never contain anything but zeros.
 */
final class TemporaryFiles {
    /**
     * Matches the temporary files to delete at a start. Plinth 0.4.0 leaves purged segments as
     * {@code recycled-*.tmp}, and also as {@code 0.tmp} and {@code 1.tmp}.
     */
    private static final Pattern LEFTOVER = Pattern.compile("[01]\\.tmp|(recycled|probe)-.*\\.tmp");

    private TemporaryFiles() {}

    /**
     * The path of a segment that has only zeros: {@code 0.tmp} for an even number, and {@code
     * 1.tmp} for an odd one.
     */
    static Path emptySegment(Path directory, int number) {
        return directory.resolve(number % 2 + ".tmp");
    }

    /**
     * The path that an empty segment gets before its first records (its head) are written. etcd
     * ignores this file. The prefix {@code probe-} makes older releases delete it.
     */
    static Path pathWhileWritingHead(Path emptySegment) {
        return emptySegment.resolveSibling("probe-head.tmp");
    }

    /**
     * Fails if another process is creating a log in the directory. Such a process holds a lock on
     * {@code 0.tmp}.
     */
    static void requireNoCreator(Disk disk, Path directory) throws IOException {
        Path first = emptySegment(directory, 0);
        if (disk.exists(first)) {
            try (DiskFile file = disk.open(first, /* mode= */ 0, OpenFlag.READ, OpenFlag.WRITE)) {
                SegmentFile.lockOrThrow(file);
            }
        }
    }

    /** Durably removes what a crashed process has left behind. */
    static void removeLeftovers(Disk disk, Path directory) throws IOException {
        boolean hasRemoved = false;
        for (String name : disk.list(directory)) {
            if (LEFTOVER.matcher(name).matches()) {
                disk.unlink(directory.resolve(name));
                hasRemoved = true;
            }
        }
        if (hasRemoved) {
            disk.syncDirectory(directory);
        }
    }
}
