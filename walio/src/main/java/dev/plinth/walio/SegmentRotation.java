package dev.plinth.walio;

import dev.plinth.walio.frame.Frame;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Moves the write-ahead log from one segment to the next: ends the old one, writes the head of the
 * new one, and gives it its name. The <em>head</em> is the first records: the running crc, the
 * metadata and the hard state. A segment gets its final name only after its head is durable. From
 * then on, the previous segment never changes, because others may link or copy it.
 *
 * <p>After an exception, the state of the disk is unknown. Only the log writer uses this.
 */
final class SegmentRotation {
    private static final System.Logger LOG = System.getLogger("dev.plinth.walio");

    /**
     * A finished segment is truncated only if that frees at most this much. Freeing more at once
     * would delay the commits of all logs on the disk.
     */
    private static final long TRIMMED_BYTES_MAX = 1 << 20;

    private final Disk disk;
    private final Clock clock;
    private final LogDirectory directory;
    private final WalObserver observer;
    private final byte[] metadata;
    private final SegmentAllocator allocator;
    private final HeldSegments heldSegments;
    private final TailWriter tail;

    private SegmentName tailName;

    /** The temporary path of a new log's first segment; null once that has its final name. */
    private @Nullable Path firstTemporaryPath;

    private byte[] lastState = new byte[64];
    private int lastStateLength;

    SegmentRotation(
            Disk disk,
            Clock clock,
            LogDirectory directory,
            WalObserver observer,
            byte[] metadata,
            SegmentAllocator allocator,
            HeldSegments heldSegments,
            TailWriter tail) {
        this.disk = disk;
        this.clock = clock;
        this.directory = directory;
        this.observer = observer;
        this.metadata = metadata;
        this.allocator = allocator;
        this.heldSegments = heldSegments;
        this.tail = tail;
        this.tailName = heldSegments.lastName();
    }

    /** Keeps a copy of the newest hard state for the next head. */
    void rememberState(byte[] state) {
        if (state.length > lastState.length) {
            lastState = new byte[state.length];
        }
        System.arraycopy(state, 0, lastState, 0, state.length);
        lastStateLength = state.length;
    }

    /**
     * Adds the first records of a segment. With them, reading can begin at any segment.
     *
     * @param mark a snapshot mark to write after them, or null
     */
    void putHead(@Nullable SnapshotMark mark) {
        tail.putCrcRecord();
        tail.put(Frame.TYPE_METADATA, metadata, 0, metadata.length);
        if (lastStateLength > 0) {
            tail.put(Frame.TYPE_STATE, lastState, 0, lastStateLength);
        }
        if (mark != null) {
            byte[] data = RecordCodec.encode(mark);
            tail.put(Frame.TYPE_SNAPSHOT, data, 0, data.length);
        }
    }

    /** Notes that the first segment of a new log still has a temporary name. */
    void setTemporaryPath(Path temporary) {
        firstTemporaryPath = temporary;
    }

    /**
     * Whether the first segment has its final name. Only then does the log exist for other programs
     * and for the next start.
     */
    boolean hasFinalName() {
        return firstTemporaryPath == null;
    }

    /** Gives the first segment its final name, unless it already has it. */
    void renameFirstSegment() throws IOException {
        Path temporary = firstTemporaryPath;
        if (temporary == null) {
            return;
        }
        disk.rename(temporary, directory.resolve(tailName));
        firstTemporaryPath = null;
        syncDirectory(directory.path());
        Path parent = directory.path().toAbsolutePath().getParent();
        if (parent != null) {
            syncDirectory(parent);
        }
    }

    /** Deletes the first segment, unless it has its final name. */
    void removeIfTemporary() throws IOException {
        if (firstTemporaryPath != null) {
            disk.unlink(firstTemporaryPath);
        }
    }

    /** The final name of the segment that takes the writes. */
    SegmentName tailName() {
        return tailName;
    }

    /**
     * Starts a new segment. The old one must be fully durable.
     *
     * @param isShrinking whether the log leaves its segment before it is full, to continue in a
     *     smaller one. Only an elastic log, whose segment size follows the load, does that
     * @param firstIndex the index in the new segment's name
     * @param mark a snapshot mark to repeat in the new segment's head, or null
     */
    void rotate(boolean isShrinking, long firstIndex, @Nullable SnapshotMark mark)
            throws IOException {
        trimOldSegment();
        SegmentAllocator.PreparedSegment next =
                isShrinking ? allocator.takeSmaller() : allocator.take();
        SegmentName name = new SegmentName(tailName.sequence() + 1, firstIndex);
        tail.switchTo(next.file());
        tailName = name;
        Path temporary = hideFromEtcd(next.path());
        putHead(mark);
        tail.commit();
        allocator.onCommit(tail.position());
        Path path = directory.resolve(name);
        disk.rename(temporary, path);
        syncDirectory(directory.path());
        heldSegments.add(name, next.file());
        observer.cut(path);
        allocator.submit(() ->
                LOG.log(allocator.segmentLogLevel(), "created a new WAL segment: path={0}", path));
    }

    /**
     * Truncates the segment after its last record, as etcd does, unless that would free too much.
     * Readers also accept zeros after the last record.
     */
    private void trimOldSegment() throws IOException {
        if (allocator.sizes().currentBytes() - tail.position() <= TRIMMED_BYTES_MAX) {
            tail.file().writer().ftruncate(tail.position());
        }
    }

    /**
     * Durably renames an empty segment before it gets records. Its old name is {@code 0.tmp} or
     * {@code 1.tmp}. After a crash, etcd would use a file with such a name as a segment without
     * emptying it, see {@link TemporaryFiles}.
     */
    private Path hideFromEtcd(Path empty) throws IOException {
        Path hidden = TemporaryFiles.pathWhileWritingHead(empty);
        disk.rename(empty, hidden);
        syncDirectory(directory.path());
        return hidden;
    }

    private void syncDirectory(Path path) throws IOException {
        long started = clock.monotonicNanos();
        disk.syncDirectory(path);
        observer.synced(clock.monotonicNanos() - started);
    }
}
