package dev.plinth.walio;

import dev.plinth.walio.WriteAheadLog.ClosedLog;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LostPages;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Opens an existing write-ahead log for appending. It locks the segments, makes sure that the data
 * it reads is durable, and replays it. It rejects damage that etcd would accept at the cost of
 * losing data. No file changes until all checks have passed. The caller then calls {@link
 * #clearTail}, which clears the space after the last good record.
 *
 * <p>{@link #resume} is a faster way to open a log that another process has just closed cleanly.
 */
final class Recovery {
    private final Disk disk;
    private final LogDirectory directory;
    private final List<SegmentName> names;
    private final List<DiskFile> files = new ArrayList<>();
    private final Replay replay;

    /**
     * The previous process's description of the log that it has closed. Null unless this is a
     * {@link #resume}.
     */
    private @Nullable ClosedLog closedLog;

    /** Whether the log ends with a record that a crash has left incomplete. */
    private boolean isTorn;

    // The running crc, and the offset in the last segment, after the last good record.
    private int crc;
    private long endOffset;

    private Recovery(Disk disk, LogDirectory directory, SnapshotMark from) throws IOException {
        this.disk = disk;
        this.directory = directory;
        this.names = directory.segmentsFrom(from.index());
        this.replay = new Replay(from);
    }

    /**
     * Opens and replays the log.
     *
     * @param requiredIndex the log must reach this entry; 0 for no requirement
     */
    static Recovery run(Disk disk, LogDirectory directory, SnapshotMark from, long requiredIndex)
            throws IOException {
        Recovery recovery = new Recovery(disk, directory, from);
        try {
            directory.warnOfOtherFiles();
            recovery.lockSegments();
            recovery.syncSegments();
            recovery.replayAll();
            recovery.requireNoLostData(requiredIndex);
            return recovery;
        } catch (IOException | RuntimeException e) {
            LogDirectory.closeAll(recovery.files, e);
            throw e;
        }
    }

    /**
     * Opens a log that another process has just closed cleanly. It reads only the part that replay
     * needs, and syncs nothing. Returns null if the log is damaged or differs from {@code closed}.
     */
    static @Nullable Recovery resume(
            Disk disk, LogDirectory directory, ClosedLog closed, long requiredIndex)
            throws IOException {
        SnapshotMark from =
                new SnapshotMark(closed.markIndex(), closed.markTerm(), /* confState= */ null);
        List<DiskFile> locked = List.of();
        try {
            Recovery recovery = new Recovery(disk, directory, from);
            locked = recovery.files;
            if (recovery.replayAndMatch(closed)) {
                recovery.requireNoLostData(requiredIndex);
                return recovery;
            }
        } catch (WalException _) {
            // The caller falls back to a full recovery, which reports the problem or copes with it.
        } catch (IOException | RuntimeException e) {
            LogDirectory.closeAll(locked, e);
            throw e;
        }
        for (DiskFile file : locked) {
            file.close();
        }
        return null;
    }

    /**
     * Locks and replays the log. Returns whether it ends where the previous process has said, and
     * its commit index has reached the newest snapshot mark.
     */
    private boolean replayAndMatch(ClosedLog described) throws IOException {
        if (!names.getLast().fileName().equals(described.segment())) {
            return false;
        }
        closedLog = described;
        lockSegments();
        replayAll();
        long commit = replay.state().map(LogState::commit).orElse(0L);
        return !isTorn
                && endOffset == described.endOffset()
                && Long.compareUnsigned(described.markIndex(), commit) <= 0;
    }

    /** Makes sure that the device has the log from a snapshot mark on, without replaying it. */
    static void makeDurable(Disk disk, LogDirectory directory, SnapshotMark from)
            throws IOException {
        Recovery recovery = new Recovery(disk, directory, from);
        try {
            recovery.lockSegments();
            recovery.syncSegments();
        } catch (IOException | RuntimeException e) {
            LogDirectory.closeAll(recovery.files, e);
            throw e;
        }
        for (DiskFile file : recovery.files) {
            file.close();
        }
    }

    private void lockSegments() throws IOException {
        for (SegmentName name : names) {
            Path path = directory.resolve(name);
            DiskFile file = disk.open(path, /* mode= */ 0, OpenFlag.READ, OpenFlag.WRITE);
            files.add(file);
            SegmentFile.lockOrThrow(file);
        }
    }

    /**
     * Makes sure that the device has what {@link #replayAll} is about to read. After a process
     * crash, the tail may exist only in the page cache; after a failed sync, it never leaves the
     * cache. If this member votes or acknowledges based on such data, a power loss afterwards must
     * not take it away.
     *
     * <p>A failed sync can only affect the last segment: a new segment starts only when the
     * previous one is durable, and nothing is written after a failure. So for the older ones, which
     * may have been written with syncs off, a normal sync is enough.
     */
    private void syncSegments() throws IOException {
        for (DiskFile file : files.subList(0, files.size() - 1)) {
            file.fdatasync();
        }
        // After a failed sync, another sync is not enough. These calls also store the data and the
        // directory entries that such a failure has left only in the page cache.
        LostPages.restore(disk, lastFile());
        LostPages.restoreNames(disk, directory.path());
        Path parent = directory.path().toAbsolutePath().getParent();
        if (parent != null) {
            LostPages.restoreNames(disk, parent);
        }
    }

    private void replayAll() throws IOException {
        // If the previous process has named an offset in the last segment, only the metadata and
        // the records from that offset on are read.
        ClosedLog closedWithOffset =
                closedLog != null && closedLog.replayOffset() > 0 ? closedLog : null;
        List<DiskFile> filesToRead = closedWithOffset == null ? files : List.of(lastFile());
        try (RecordScanner scanner = new RecordScanner(filesToRead)) {
            try {
                if (closedWithOffset != null) {
                    replay.readMetadata(scanner);
                    scanner.resume(closedWithOffset.replayOffset(), closedWithOffset.replayCrc());
                }
                replay.readAll(scanner);
            } catch (WalException e) {
                boolean isInLastFile = scanner.fileIndex() == filesToRead.size() - 1;
                if (e.kind() != WalException.Kind.UNEXPECTED_END || !isInLastFile) {
                    throw e;
                }
                isTorn = true;
            }
            crc = scanner.chainValue();
            endOffset = scanner.nextOffset();
        }
    }

    /**
     * Throws if records follow the apparent end, or if committed or applied entries are missing.
     */
    private void requireNoLostData(long requiredIndex) throws IOException {
        replay.requireMetadata(directory.path());
        TailRepair tail = new TailRepair(disk, lastFile(), endOffset);
        if (isTorn) {
            tail.requireNoRecordsInsideTornRecord();
        } else {
            tail.requireNoRecordsAfterEnd();
        }
        long commit = replay.state().map(LogState::commit).orElse(0L);
        if (Long.compareUnsigned(commit, replay.lastIndex()) > 0) {
            throw WalException.at(
                    WalException.Kind.COMMIT_OUT_OF_RANGE,
                    lastFile().path(),
                    endOffset,
                    String.format(
                            Locale.ROOT,
                            "state.commit %d is out of range [%d, %d]",
                            commit,
                            replay.snapshot().index(),
                            replay.lastIndex()));
        }
        if (Long.compareUnsigned(requiredIndex, replay.lastIndex()) > 0) {
            throw WalException.at(
                    WalException.Kind.ENDS_EARLY,
                    lastFile().path(),
                    endOffset,
                    String.format(
                            Locale.ROOT,
                            "the database holds entry %d, the log ends at %d",
                            requiredIndex,
                            replay.lastIndex()));
        }
    }

    /**
     * Prepares the last segment for appending. This is the first change to any segment. A log that
     * was closed cleanly and resumed needs nothing.
     */
    void clearTail(long segmentBytes) throws IOException {
        if (closedLog == null) {
            new TailRepair(disk, lastFile(), endOffset).clearSpaceAfterEnd(isTorn, segmentBytes);
        }
    }

    DiskFile lastFile() {
        return files.getLast();
    }

    List<SegmentName> names() {
        return names;
    }

    /** The locked segments, in order. */
    List<DiskFile> files() {
        return files;
    }

    Replay replay() {
        return replay;
    }

    /**
     * The running crc after the last good record. A torn record's crc mismatch does not change it.
     */
    int crc() {
        return crc;
    }

    /** Offset of the end of the last record in the last segment. */
    long endOffset() {
        return endOffset;
    }
}
