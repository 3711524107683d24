package dev.plinth.walio;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Lists the segment files in the directory of a write-ahead log, checks their names, and opens them
 * for reading. It has no state, so any thread may use it.
 */
final class LogDirectory {
    private static final System.Logger LOG = System.getLogger("dev.plinth.walio");

    private final Disk disk;
    private final Path path;

    LogDirectory(Disk disk, Path path) {
        this.disk = disk;
        this.path = path;
    }

    Path path() {
        return path;
    }

    Path resolve(SegmentName name) {
        return path.resolve(name.fileName());
    }

    /**
     * Whether the directory contains a log. Any file that ends in {@code .wal} counts, even if its
     * name is invalid.
     */
    boolean hasLog() throws IOException {
        try {
            return disk.list(path).stream().anyMatch(SegmentName::hasSuffix);
        } catch (PosixException e) {
            if (e.errno() == Errno.ENOENT || e.errno() == Errno.ENOTDIR) {
                return false;
            }
            throw e;
        }
    }

    /**
     * All segments, sorted by name.
     *
     * @throws WalException if there are none
     */
    List<SegmentName> segments() throws IOException {
        List<SegmentName> segments = new ArrayList<>();
        for (String name : disk.list(path)) {
            SegmentName.parse(name).ifPresent(segments::add);
        }
        if (segments.isEmpty()) {
            throw WalException.in(
                    WalException.Kind.FILE_NOT_FOUND,
                    path,
                    WalException.Kind.FILE_NOT_FOUND.text() + " in " + path);
        }
        return segments;
    }

    /**
     * Logs a warning for each file that is neither a segment, nor temporary, nor the folder with
     * the logs of keyspaces.
     */
    void warnOfOtherFiles() throws IOException {
        for (String name : disk.list(path)) {
            if (SegmentName.parse(name).isEmpty()
                    && !name.endsWith(".tmp")
                    && !name.equals("keyspaces")) {
                LOG.log(
                        System.Logger.Level.WARNING,
                        "ignored file in WAL directory: path={0}",
                        name);
            }
        }
    }

    /**
     * The segments needed to replay from a snapshot, beginning with the last one that starts at or
     * below it.
     */
    List<SegmentName> segmentsFrom(long snapshotIndex) throws IOException {
        List<SegmentName> all = segments();
        int first = all.size() - 1;
        while (first >= 0 && Long.compareUnsigned(all.get(first).firstIndex(), snapshotIndex) > 0) {
            first--;
        }
        if (first < 0) {
            throw WalException.in(
                    WalException.Kind.FILE_NOT_FOUND,
                    path,
                    "wal: file not found which matches the snapshot index '"
                            + Long.toUnsignedString(snapshotIndex)
                            + "' in "
                            + path);
        }
        requireConsecutive(all, first);
        return all.subList(first, all.size());
    }

    /**
     * Rejects a gap in the sequence numbers from position {@code first} of the list on. Unlike
     * etcd, it also rejects a gap right after segment 0.
     */
    private void requireConsecutive(List<SegmentName> names, int first) throws WalException {
        for (int i = first + 1; i < names.size(); i++) {
            if (names.get(i).sequence() != names.get(i - 1).sequence() + 1) {
                throw WalException.in(
                        WalException.Kind.SEQUENCE,
                        resolve(names.get(i)),
                        String.format(
                                Locale.ROOT,
                                "wal: file sequence numbers (starting from %d) do not increase"
                                        + " continuously: %s is followed by %s in %s",
                                first,
                                names.get(i - 1).fileName(),
                                names.get(i).fileName(),
                                path));
            }
        }
    }

    /**
     * Opens segments for reading, without locking them. If one fails, closes the ones already open.
     */
    List<DiskFile> openForReading(List<SegmentName> names) throws IOException {
        return openForReading(disk, names.stream().map(this::resolve).toList());
    }

    /**
     * Opens files for reading, without locking them. If one fails, closes the ones already open.
     */
    static List<DiskFile> openForReading(Disk disk, List<Path> paths) throws IOException {
        List<DiskFile> files = new ArrayList<>();
        try {
            for (Path path : paths) {
                files.add(disk.open(path, /* mode= */ 0, OpenFlag.READ));
            }
            return files;
        } catch (IOException | RuntimeException e) {
            closeAll(files, e);
            throw e;
        }
    }

    /** Closes files after a failure. Further errors are added to {@code reason} as suppressed. */
    static void closeAll(List<? extends DiskFile> files, Throwable reason) {
        for (DiskFile file : files) {
            try {
                file.close();
            } catch (IOException e) {
                reason.addSuppressed(e);
            }
        }
    }
}
