package dev.plinth.walio;

import dev.plinth.walio.frame.Frame;
import dev.plinth.walio.frame.MalformedMessageException;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds the snapshot marks in a write-ahead log, without locking it. A starting member chooses one
 * of them as the point from which it replays the log. This class can also make the log durable from
 * that mark on, which does lock it.
 */
public final class SnapshotMarks {
    private SnapshotMarks() {}

    /**
     * Returns the marks that a member can start from, sorted by index. These are the marks whose
     * index is at most the last hard state's commit index. As in etcd, a record that is cut off
     * counts as the end of the log, even if more segments follow. Any other damage throws.
     *
     * <p>Damage in an old segment does not matter if a later one has a mark: a start from there
     * does not read the old segment.
     *
     * <p>The order in the log does not matter. Some logs have an old mark after a newer one, and
     * the entries between the two are missing; then only the highest mark is usable.
     *
     * @throws WalException for damage, and with kind SNAPSHOT_TERM for a mark whose term is above
     *     the last hard state's. etcd does not check this
     */
    public static List<SnapshotMark> valid(Disk disk, Path directory) throws IOException {
        LogDirectory logDirectory = new LogDirectory(disk, directory);
        List<DiskFile> files = logDirectory.openForReading(logDirectory.segments());
        try {
            return collectSkippingDamage(files);
        } finally {
            for (DiskFile file : files) {
                file.close();
            }
        }
    }

    /**
     * Makes a mark and everything after it durable. {@link #valid} may return a mark that a crashed
     * process left only in the page cache. So call this before you change other files because of a
     * mark. {@link WriteAheadLog#open} does it by itself.
     *
     * @throws IOException if the disk fails, or if a process has the log open for writing
     */
    public static void makeDurable(Disk disk, Path directory, SnapshotMark mark)
            throws IOException {
        Recovery.makeDurable(disk, new LogDirectory(disk, directory), mark);
    }

    /**
     * Finds out whether the entries after a mark, which {@link WriteAheadLog#open} loads into the
     * heap, exceed a limit. This reads the log only if its files exceed it.
     *
     * @return the size of these entries, as far as they are readable; 0 if it is within the limit
     */
    public static long entryBytesIfAbove(
            Disk disk, Path directory, SnapshotMark mark, long limitBytes) throws IOException {
        LogDirectory logDirectory = new LogDirectory(disk, directory);
        List<DiskFile> files = logDirectory.openForReading(logDirectory.segmentsFrom(mark.index()));
        try {
            long fileBytes = 0;
            for (DiskFile file : files) {
                fileBytes += file.size();
            }
            long bytes = fileBytes > limitBytes ? entryBytesAfter(mark.index(), files) : 0;
            return bytes > limitBytes ? bytes : 0;
        } finally {
            for (DiskFile file : files) {
                file.close();
            }
        }
    }

    private static long entryBytesAfter(long index, List<DiskFile> files) throws IOException {
        long bytes = 0;
        try (RecordScanner scanner = new RecordScanner(files)) {
            while (scanner.next()) {
                // With the highest unsigned index, the entry's bytes are not copied.
                if (scanner.type() == Frame.TYPE_ENTRY
                        && RecordCodec.decodeEntry(scanner.data(), -1L).index() > index) {
                    bytes += scanner.data().byteSize();
                }
            }
        } catch (WalException | MalformedMessageException _) {
            // Opening the log repairs or reports the damage.
        }
        return bytes;
    }

    /**
     * Collects the committed marks. If reading stops at a damaged or cut-off record, this returns
     * the marks in the later segments instead. If those have none, it throws for a damaged record,
     * and returns the earlier marks for a cut-off one.
     */
    private static List<SnapshotMark> collectSkippingDamage(List<DiskFile> files)
            throws IOException {
        List<SnapshotMark> earlierMarks = List.of();
        WalException damage = null;
        // The first file after the place where reading stops.
        int nextFileIndex;
        try (RecordScanner scanner = new RecordScanner(files)) {
            try {
                earlierMarks = collect(scanner);
                nextFileIndex = scanner.fileIndex() + 1;
            } catch (WalException e) {
                damage = e;
                // If a file's first crc does not continue the previous file, the damage is in the
                // previous file, and this one is usable.
                boolean isPreviousFileDamaged =
                        e.kind() == WalException.Kind.CRC_MISMATCH
                                && scanner.offset() == 0
                                && scanner.fileIndex() > 0;
                nextFileIndex = scanner.fileIndex() + (isPreviousFileDamaged ? 0 : 1);
            }
        }
        if (nextFileIndex < files.size()) {
            try {
                List<SnapshotMark> marks =
                        collectSkippingDamage(files.subList(nextFileIndex, files.size()));
                if (!marks.isEmpty()) {
                    return marks;
                }
            } catch (WalException e) {
                if (damage != null) {
                    damage.addSuppressed(e);
                }
            }
        }
        if (damage != null) {
            throw damage;
        }
        return earlierMarks;
    }

    private record LocatedMark(SnapshotMark mark, Path file, long offset) {}

    private static List<SnapshotMark> collect(RecordScanner scanner) throws IOException {
        List<LocatedMark> found = new ArrayList<>();
        LogState state = null;
        try {
            while (scanner.next()) {
                if (scanner.type() == Frame.TYPE_SNAPSHOT) {
                    SnapshotMark mark = RecordCodec.decodeSnapshotMark(scanner.data());
                    found.add(new LocatedMark(mark, scanner.file().path(), scanner.offset()));
                } else if (scanner.type() == Frame.TYPE_STATE) {
                    state = RecordCodec.decodeState(scanner.data());
                }
            }
        } catch (MalformedMessageException e) {
            throw WalException.at(
                    WalException.Kind.MALFORMED,
                    scanner.file().path(),
                    scanner.offset(),
                    e.reason());
        } catch (WalException e) {
            if (e.kind() != WalException.Kind.UNEXPECTED_END) {
                throw e;
            }
        }
        return committedMarks(
                found, state == null ? 0 : state.commit(), state == null ? 0 : state.term());
    }

    private static List<SnapshotMark> committedMarks(
            List<LocatedMark> found, long commit, long term) throws WalException {
        List<SnapshotMark> marks = new ArrayList<>();
        for (LocatedMark candidate : found) {
            SnapshotMark mark = candidate.mark;
            if (Long.compareUnsigned(mark.index(), commit) > 0) {
                continue;
            }
            if (Long.compareUnsigned(mark.term(), term) > 0) {
                throw WalException.at(
                        WalException.Kind.SNAPSHOT_TERM,
                        candidate.file,
                        candidate.offset,
                        "snapshot term " + mark.term() + ", state term " + term);
            }
            marks.add(mark);
        }
        marks.sort((a, b) -> Long.compareUnsigned(a.index(), b.index()));
        return marks;
    }
}
