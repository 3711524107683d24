package dev.plinth.walio;

import dev.plinth.walio.frame.Frame;
import dev.plinth.walio.frame.MalformedMessageException;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The metadata, hard state and entries that a write-ahead log contains from a snapshot to its end.
 * A member restarts raft from them. They are collected by applying the records in order. Entries at
 * or below the snapshot are skipped. An entry whose index already exists replaces it and everything
 * after it, because a new leader has overwritten them.
 *
 * <p>One thread fills it; after that it is read-only.
 */
public final class Replay {
    private final SnapshotMark snapshot;
    private final List<LogEntry> entries = new ArrayList<>();
    private byte @Nullable [] metadata;
    private @Nullable LogState state;
    private boolean snapshotFound;
    private boolean endsWithOlderMark;
    private long lastSavedIndex;
    private @Nullable Path endFile;
    private long endOffset;

    Replay(SnapshotMark snapshot) {
        this.snapshot = snapshot;
    }

    /**
     * Reads a log without locking or changing it, so it may belong to a running member. As in etcd,
     * a record that is cut off counts as the end of the log, even if more segments follow.
     *
     * @param from where to begin: one of the log's snapshot marks, or {@link SnapshotMark#START}
     * @throws WalException for any other damage
     */
    public static Replay read(Disk disk, Path directory, SnapshotMark from) throws IOException {
        LogDirectory logDirectory = new LogDirectory(disk, directory);
        List<DiskFile> files = logDirectory.openForReading(logDirectory.segmentsFrom(from.index()));
        Replay replay = new Replay(from);
        try (RecordScanner scanner = new RecordScanner(files)) {
            replay.readAll(scanner);
        } catch (WalException e) {
            if (e.kind() != WalException.Kind.UNEXPECTED_END) {
                throw e;
            }
        } finally {
            for (DiskFile file : files) {
                file.close();
            }
        }
        replay.requireMetadata(directory);
        return replay;
    }

    /** Applies all records up to the end of the log. Throws at the first bad one. */
    void readAll(RecordScanner scanner) throws IOException {
        try {
            while (scanner.next()) {
                applyRecord(scanner);
            }
        } finally {
            endFile = scanner.file().path();
            endOffset = scanner.nextOffset();
        }
    }

    /** Reads a segment up to its metadata record. The caller then skips ahead to the snapshot. */
    void readMetadata(RecordScanner scanner) throws IOException {
        lastSavedIndex = snapshot.index();
        while (metadata == null && scanner.next()) {
            applyRecord(scanner);
        }
    }

    private void applyRecord(RecordScanner scanner) throws WalException {
        MemorySegment data = scanner.data();
        try {
            switch (scanner.type()) {
                case Frame.TYPE_METADATA -> applyMetadata(scanner, data);
                case Frame.TYPE_ENTRY ->
                        applyEntry(scanner, RecordCodec.decodeEntry(data, snapshot.index()));
                case Frame.TYPE_STATE -> state = RecordCodec.decodeState(data);
                case Frame.TYPE_CRC -> {}
                case Frame.TYPE_SNAPSHOT ->
                        applySnapshotMark(scanner, RecordCodec.decodeSnapshotMark(data));
                default ->
                        throw failure(scanner, WalException.Kind.RECORD_TYPE, "" + scanner.type());
            }
        } catch (MalformedMessageException e) {
            throw failure(scanner, WalException.Kind.MALFORMED, e.reason());
        }
    }

    private void applyMetadata(RecordScanner scanner, MemorySegment data) throws WalException {
        byte[] found = data.toArray(ValueLayout.JAVA_BYTE);
        if (metadata != null && !Arrays.equals(metadata, found)) {
            throw failure(scanner, WalException.Kind.METADATA_CONFLICT, "");
        }
        metadata = found;
    }

    private void applyEntry(RecordScanner scanner, LogEntry entry) throws WalException {
        lastSavedIndex = entry.index();
        if (Long.compareUnsigned(entry.index(), snapshot.index()) <= 0) {
            // Normally, no entries have been collected yet. If some have, a newer leader has
            // overwritten the log from this entry on, so drop them. etcd keeps them, which is
            // unsafe: the last term of its log can then be lower than the snapshot's, and it may
            // vote for a candidate that lacks committed entries.
            entries.clear();
            return;
        }
        long listIndex = entry.index() - snapshot.index() - 1;
        if (Long.compareUnsigned(listIndex, entries.size()) > 0) {
            throw failure(
                    scanner,
                    WalException.Kind.INDEX_GAP,
                    String.format(
                            Locale.ROOT,
                            "snapshot[Index: %d, Term: %d], current entry[Index: %d, Term: %d],"
                                    + " len(ents): %d",
                            snapshot.index(),
                            snapshot.term(),
                            entry.index(),
                            entry.term(),
                            entries.size()));
        }
        entries.subList((int) listIndex, entries.size()).clear();
        entries.add(entry);
    }

    private void applySnapshotMark(RecordScanner scanner, SnapshotMark mark) throws WalException {
        if (mark.index() == snapshot.index()) {
            if (mark.term() != snapshot.term()) {
                throw failure(
                        scanner,
                        WalException.Kind.SNAPSHOT_MISMATCH,
                        "index "
                                + mark.index()
                                + " has term "
                                + mark.term()
                                + ", not "
                                + snapshot.term());
            }
            snapshotFound = true;
        }
        endsWithOlderMark = Long.compareUnsigned(mark.index(), snapshot.index()) < 0;
        if (Long.compareUnsigned(mark.index(), lastSavedIndex) > 0) {
            lastSavedIndex = mark.index();
        }
    }

    private static WalException failure(
            RecordScanner scanner, WalException.Kind kind, String detail) {
        return WalException.at(kind, scanner.file().path(), scanner.offset(), detail);
    }

    /** The data of the metadata record: an encoded etcdserverpb.Metadata. */
    public byte[] metadata() {
        if (metadata == null) {
            throw new IllegalStateException("the log has no metadata record");
        }
        return metadata.clone();
    }

    byte[] requireMetadata(Path directory) throws WalException {
        if (metadata == null) {
            Path file = endFile == null ? directory : endFile;
            throw WalException.in(
                    WalException.Kind.METADATA_MISSING,
                    file,
                    WalException.Kind.METADATA_MISSING.text() + " in " + file);
        }
        return metadata;
    }

    /** The last hard state; empty if the log contains none. */
    public Optional<LogState> state() {
        return Optional.ofNullable(state);
    }

    /** All entries after the snapshot, without gaps, including those not yet committed. */
    public List<LogEntry> entries() {
        return Collections.unmodifiableList(entries);
    }

    /** The snapshot that replay started from. */
    public SnapshotMark snapshot() {
        return snapshot;
    }

    /** Whether the log contains the mark of the snapshot that replay started from. */
    public boolean isSnapshotFound() {
        return snapshotFound;
    }

    /**
     * Whether the last snapshot mark in the log is older than the snapshot that replay started
     * from. Readers that start at the last mark, such as etcd, fail on such a log.
     */
    public boolean endsWithOlderMark() {
        return endsWithOlderMark;
    }

    /** Index of the last entry, or of the snapshot if no entry follows it. */
    public long lastIndex() {
        return snapshot.index() + entries.size();
    }

    /**
     * Index of the last entry or snapshot record that was written. The name of the next segment
     * derives from it.
     */
    long lastSavedIndex() {
        return lastSavedIndex;
    }

    /** The file in which reading ended; null before anything was read. */
    public @Nullable Path endFile() {
        return endFile;
    }

    /** The offset in {@link #endFile} right after the last good record. */
    public long endOffset() {
        return endOffset;
    }
}
