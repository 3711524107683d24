package dev.plinth.walio;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Re-reads the segments of a running write-ahead log and checks the crc of each record. This finds
 * bit rot before a restart or a slow follower needs the data. A <em>pass</em> checks each segment
 * once, in small steps called <em>turns</em>.
 *
 * <p>Checking a segment also needs the first record of the next one, which repeats its last crc. So
 * the scrub never touches the segment being written, and leaves the one before it for a later pass.
 * Segments that the log has released are skipped, because they may be deleted at any time. The
 * scrub drops a segment from the page cache before and after reading it, so that the data really
 * comes from the device.
 *
 * <p>A turn may read up to 1 MiB more than requested, or one more record if that is larger. Only
 * one thread at a time may use a scrub.
 */
public final class LogScrub implements AutoCloseable {
    private final Disk disk;
    private final WriteAheadLog log;

    /** The last segment checked in this pass; null if none has been. */
    private @Nullable Path lastChecked;

    /** The first failure to open a segment in this pass; null if there was none. */
    private @Nullable IOException firstOpenFailure;

    /** The segment being checked; null between two segments. */
    private @Nullable SegmentCheck currentCheck;

    /** Creates a scrub; the first turn begins a pass. */
    public LogScrub(Disk disk, WriteAheadLog log) {
        this.disk = disk;
        this.log = log;
    }

    /**
     * The result of a turn.
     *
     * @param readBytes how many bytes it read
     * @param isComplete whether the pass is complete; the next turn begins a new one
     */
    public record Turn(long readBytes, boolean isComplete) {}

    /**
     * Reads about {@code bytesMax} more bytes. If a segment cannot be opened, the pass checks the
     * others and then fails. After an exception, the next turn starts a new pass.
     *
     * @throws WalException if a segment that replay needs is damaged
     * @throws dev.plinth.walio.io.PosixException if a segment cannot be opened, or the device
     *     cannot read it ({@link dev.plinth.walio.io.Errno#EIO})
     */
    public Turn turn(long bytesMax) throws IOException {
        SegmentCheck current = currentCheck;
        if (current == null) {
            current = openNext();
            currentCheck = current;
        }
        if (current == null) {
            IOException failure = firstOpenFailure;
            endPass();
            if (failure != null) {
                throw failure;
            }
            return new Turn(/* readBytes= */ 0, /* isComplete= */ true);
        }
        long from = current.scanner.nextOffset();
        boolean isAtEnd;
        try {
            isAtEnd = current.advance(bytesMax);
        } catch (IOException e) {
            boolean isStillInLog = log.segments().contains(current.path);
            finishSegment(current);
            if (isStillInLog) {
                endPass();
                throw e;
            }
            // The log has released the segment meanwhile, so its damage does not matter.
            return new Turn(/* readBytes= */ 0, /* isComplete= */ false);
        }
        long to = isAtEnd ? current.segmentBytes : current.scanner.nextOffset();
        if (isAtEnd) {
            finishSegment(current);
        }
        return new Turn(Math.max(0, to - from), /* isComplete= */ false);
    }

    /**
     * Opens the next unchecked segment together with its successor, which must be complete too.
     * Returns null at the end of the pass.
     */
    private @Nullable SegmentCheck openNext() {
        List<Path> segments = log.segments();
        Path last = lastChecked;
        // The last segment is still being written, so it cannot be a successor.
        for (int i = 0; i + 2 < segments.size(); i++) {
            Path path = segments.get(i);
            if (last == null || path.getFileName().compareTo(last.getFileName()) > 0) {
                try {
                    return SegmentCheck.open(disk, path, segments.get(i + 1));
                } catch (IOException e) {
                    if (firstOpenFailure == null && log.segments().contains(path)) {
                        firstOpenFailure = e;
                    }
                }
            }
        }
        return null;
    }

    private void endPass() {
        lastChecked = null;
        firstOpenFailure = null;
    }

    private void finishSegment(SegmentCheck current) throws IOException {
        lastChecked = current.path;
        currentCheck = null;
        current.close();
    }

    @Override
    public void close() throws IOException {
        SegmentCheck current = currentCheck;
        if (current != null) {
            finishSegment(current);
        }
    }

    /** A segment being checked, and its successor. */
    private static final class SegmentCheck {
        final Path path;
        final RecordScanner scanner;
        final long segmentBytes;
        private final List<DiskFile> files;

        private SegmentCheck(List<DiskFile> files) throws IOException {
            this.files = files;
            DiskFile segment = files.getFirst();
            path = segment.path();
            segmentBytes = segment.size();
            segment.dropCache(0, segmentBytes);
            scanner = new RecordScanner(files, Arena::ofShared);
        }

        static SegmentCheck open(Disk disk, Path segment, Path successor) throws IOException {
            List<DiskFile> files = LogDirectory.openForReading(disk, List.of(segment, successor));
            try {
                return new SegmentCheck(files);
            } catch (IOException | RuntimeException e) {
                LogDirectory.closeAll(files, e);
                throw e;
            }
        }

        /**
         * Checks about {@code bytesMax} more bytes. Returns true once it has also checked the
         * successor's first record, which completes the segment.
         */
        boolean advance(long bytesMax) throws IOException {
            long end = scanner.nextOffset() + bytesMax;
            while (scanner.nextOffset() < end) {
                if (!scanner.next()) {
                    throw WalException.at(
                            WalException.Kind.UNEXPECTED_END,
                            files.getLast().path(),
                            /* offset= */ 0,
                            "the segment has no head");
                }
                if (scanner.fileIndex() > 0) {
                    return true;
                }
            }
            return false;
        }

        void close() throws IOException {
            scanner.close();
            try (DiskFile segment = files.getFirst();
                    DiskFile successorFile = files.getLast()) {
                segment.dropCache(0, segmentBytes);
                successorFile.dropCache(0, successorFile.size());
            }
        }
    }
}
