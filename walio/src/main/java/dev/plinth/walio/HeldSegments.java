package dev.plinth.walio;

import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * The files (segments) of the write-ahead log that this process keeps open and locked, oldest
 * first. The log writes to the last one. The lock keeps {@link SegmentPurge} from deleting a
 * segment that a restart still needs. Any thread may use this class.
 */
final class HeldSegments {
    private record Segment(SegmentName name, SegmentFile file) {}

    private final List<Segment> segments = new ArrayList<>();

    /**
     * Adds the next segment. Its number must be one higher than the last, or replay would reject
     * the log.
     */
    synchronized void add(SegmentName name, SegmentFile file) {
        if (!segments.isEmpty() && name.sequence() != lastName().sequence() + 1) {
            throw new IllegalStateException(
                    "segment " + name.fileName() + " after " + lastName().fileName());
        }
        segments.add(new Segment(name, file));
    }

    /** Adopts the files that a recovery opened. Only the last one needs direct writes. */
    synchronized void adopt(
            Disk disk, Recovery recovery, WritePath writePath, boolean isSyncEnabled)
            throws IOException {
        List<DiskFile> files = recovery.files();
        for (int i = 0; i < files.size(); i++) {
            boolean isTail = i == files.size() - 1;
            WritePath segmentWritePath = isTail ? writePath : writePath.buffered();
            add(
                    recovery.names().get(i),
                    SegmentFile.adopt(disk, files.get(i), segmentWritePath, isSyncEnabled));
        }
    }

    synchronized SegmentName lastName() {
        return segments.getLast().name;
    }

    synchronized SegmentFile lastFile() {
        return segments.getLast().file;
    }

    /** The total size of the held segments. */
    synchronized long bytes() throws IOException {
        long bytes = 0;
        for (Segment segment : segments) {
            bytes += segment.file.writer().size();
        }
        return bytes;
    }

    synchronized List<SegmentName> names() {
        return segments.stream().map(Segment::name).toList();
    }

    /**
     * Removes and returns the segments that replay from {@code index} does not need. The caller
     * passes them to {@link #closeFiles}. The last segment that starts below the index stays,
     * because it may contain the entry at the index.
     */
    synchronized List<SegmentFile> releaseTo(long index) {
        int keepFrom = segments.size() - 1;
        for (int i = 0; i < segments.size(); i++) {
            if (Long.compareUnsigned(segments.get(i).name.firstIndex(), index) >= 0) {
                keepFrom = i - 1;
                break;
            }
        }
        if (keepFrom <= 0) {
            return List.of();
        }
        return releaseBefore(keepFrom);
    }

    /** Removes and returns all segments but the last one. */
    synchronized List<SegmentFile> releaseAllButLast() {
        return releaseBefore(segments.size() - 1);
    }

    private List<SegmentFile> releaseBefore(int keepFrom) {
        List<Segment> gone = segments.subList(0, keepFrom);
        List<SegmentFile> files = gone.stream().map(Segment::file).toList();
        gone.clear();
        return files;
    }

    synchronized void closeAll() throws IOException {
        closeFiles(releaseBefore(segments.size()));
    }

    /**
     * Closes released segments, which gives up their locks. It closes all of them even if one
     * fails. Closing is fast: the data is already synced, and the files still exist, so no blocks
     * are freed.
     */
    static void closeFiles(List<SegmentFile> files) throws IOException {
        IOException failed = null;
        for (SegmentFile file : files) {
            try {
                file.close();
            } catch (IOException e) {
                if (failed == null) {
                    failed = e;
                } else {
                    failed.addSuppressed(e);
                }
            }
        }
        if (failed != null) {
            throw failed;
        }
    }
}
