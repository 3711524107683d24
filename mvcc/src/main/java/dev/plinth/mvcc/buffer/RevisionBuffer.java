package dev.plinth.mvcc.buffer;

import dev.plinth.mvcc.reclaim.Epochs;
import dev.plinth.walio.io.Disk;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The write buffer of bucket {@code key}: applied revisions that are not in the page store (the
 * database file) yet. It is a list of {@linkplain RevisionSegment segments}, each with consecutive
 * entries. An entry is one change, identified by {@code main}, the revision of its transaction, and
 * {@code sub}, its number within that.
 *
 * <p>The apply thread appends. For a flush, the committer <em>seals</em> the segments, so that they
 * get no more entries, and drops them once the page store has them. Both change the list of
 * segments while holding this object's monitor for a few instructions. Readers get the list as an
 * immutable array.
 *
 * <p>After {@link #spillTo}, a transaction that outgrows a limit <em>spills</em> to a scratch file:
 * one {@link SpilledSegment} replaces the segments that it has opened. Nobody has sealed those,
 * because a transaction holds the apply lock. A reader that has loaded the list before can still
 * use the replaced segments.
 */
public final class RevisionBuffer {
    private static final RevisionSegment[] NONE = {};

    /**
     * A segment without any room. It stands for "no open segment", so that the next append opens
     * one.
     */
    private static final RevisionSegment NO_ROOM = new RevisionSegment(0, 0, 0, 0);

    private static final int ENTRIES_MIN = 16;
    private static final int DATA_BYTES_MIN = 2 << 10;

    /**
     * A value is <em>shared</em> if the buffer refers to the caller's array instead of copying it.
     * A reader must then join it with the rest of its pair. Below this length, that costs more than
     * sharing saves.
     */
    private static final int SHARED_BYTES_MIN = 1 << 10;

    private static final VarHandle APPENDED;

    static {
        try {
            APPENDED =
                    MethodHandles.lookup()
                            .findVarHandle(RevisionBuffer.class, "appendedBytes", long.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private volatile RevisionSegment[] segments = NONE;

    /** The segment that gets the next entries, if it has room. */
    private RevisionSegment open = NO_ROOM;

    // How much of the last closed segment was used. This decides the next segment's size.
    private int lastSegmentBytes;
    private int lastSegmentEntries;

    // Each of these has a single writer: the apply thread or the committer.
    private volatile long appendedBytes;
    private volatile long droppedBytes;

    private int lastOffset;

    private volatile @Nullable ScratchSpace scratch;
    private int spillBytes = Integer.MAX_VALUE;

    /** The revision of the last transaction that has spilled. */
    private long spilledMain = -1;

    /**
     * The part of {@link #bufferedBytes} that is in scratch files. Written with this object's
     * monitor held.
     */
    private volatile long spilledBytes;

    /**
     * Makes a transaction spill each time its segments on the heap take {@code bytes}. Call this
     * once, before the first append.
     */
    public void spillTo(Disk disk, Path path, int bytes, Epochs epochs) {
        spillBytes = bytes;
        scratch = new ScratchSpace(disk, path, epochs);
    }

    /**
     * Appends an entry, and leaves room for its encoded pair of {@code bytes} bytes.
     *
     * @return the array in which the caller must write the encoded pair at {@link #lastOffset}
     * @throws dev.plinth.pagestore.error.DatabaseException.Failed if it cannot spill
     */
    public byte[] append(long main, int sub, boolean tombstone, int bytes) {
        if (!open.hasRoom(bytes)) {
            closeSegment();
            spillIfLarge(main);
            openSegment(new RevisionSegment(main, sub, segmentBytes(bytes), segmentEntries()));
        }
        lastOffset = open.append(main, tombstone, bytes);
        // Cheaper than a volatile write, and there is no other writer.
        APPENDED.setRelease(this, appendedBytes + bytes);
        return open.data();
    }

    /**
     * Moves the heap segments that transaction {@code main} has opened to a scratch file, if they
     * have reached the limit.
     */
    private void spillIfLarge(long main) {
        ScratchSpace space = scratch;
        if (space == null) {
            return;
        }
        RevisionSegment[] all = segments;
        int first = all.length;
        long heapBytes = 0;
        while (first > 0
                && all[first - 1].firstMain == main
                && !(all[first - 1] instanceof SpilledSegment)) {
            first--;
            heapBytes += Math.max(all[first].capacityBytes(), all[first].bytes());
        }
        if (heapBytes >= spillBytes) {
            List<RevisionSegment> parts = Arrays.asList(all).subList(first, all.length);
            replaceLast(parts.size(), space.write(parts));
            spilledMain = main;
        }
    }

    /**
     * Replaces the last {@code count} segments with a spilled one. It counts from the end, because
     * the committer may have dropped the first ones meanwhile.
     */
    private synchronized void replaceLast(int count, SpilledSegment spilled) {
        RevisionSegment[] shorter = Arrays.copyOf(segments, segments.length - count + 1);
        shorter[shorter.length - 1] = spilled;
        segments = shorter;
        spilledBytes += spilled.bytes();
    }

    /** Whether the current transaction, which has this revision, has spilled. */
    public boolean hasSpilled(long main) {
        return spilledMain == main;
    }

    /**
     * Whether a value is worth sharing: it is long, and fills at least three quarters of its array,
     * which stays in memory as a whole.
     */
    public static boolean isWorthSharing(byte[] array, int length) {
        return length >= SHARED_BYTES_MIN && length >= array.length - array.length / 4;
    }

    /**
     * Gives the last appended entry its value, which stays in the caller's array.
     *
     * @param gap the offset in {@link #lastData} at which the value would stand within its pair
     */
    public void share(int gap, byte[] array, int offset, int length) {
        open.share(gap, array, offset, length);
        APPENDED.setRelease(this, appendedBytes + array.length);
    }

    /**
     * Chooses the size of the next segment. It has room for twice what the previous one got, so
     * that a light load does not zero memory that it never uses. A long pair gets a segment of its
     * own size, because the rest might not hold another one. If the previous segment ran out of
     * entries at their maximum number, the next one gets only a sixteenth more bytes than that one
     * used. The tombstones of a large delete would otherwise take twice their size.
     */
    private int segmentBytes(int firstPairBytes) {
        if (firstPairBytes > Math.min(RevisionSegment.DATA_BYTES, spillBytes) / 4) {
            return firstPairBytes;
        }
        long wanted =
                lastSegmentEntries == RevisionSegment.ENTRIES
                        ? lastSegmentBytes * 17L / 16
                        : 2L * lastSegmentBytes;
        return Math.clamp(
                wanted, Math.max(firstPairBytes, DATA_BYTES_MIN), RevisionSegment.DATA_BYTES);
    }

    private int segmentEntries() {
        return Math.clamp(2L * lastSegmentEntries, ENTRIES_MIN, RevisionSegment.ENTRIES);
    }

    /** Index of the last appended entry in its segment. */
    public int lastEntry() {
        return open.entries() - 1;
    }

    /** Where the data of the last appended entry starts in its segment. */
    public int lastOffset() {
        return lastOffset;
    }

    /** The array that {@link #append} has returned last. */
    public byte[] lastData() {
        return open.data();
    }

    public RevisionSegment lastSegment() {
        return open;
    }

    private synchronized void openSegment(RevisionSegment segment) {
        open = segment;
        // Readers take the array without a lock, so it must be complete before they can see it.
        RevisionSegment[] longer = Arrays.copyOf(segments, segments.length + 1);
        longer[longer.length - 1] = open;
        segments = longer;
    }

    /** All segments, oldest first. The array never changes. */
    public RevisionSegment[] segments() {
        return segments;
    }

    /**
     * Closes the current segment. The returned segments get no more entries. Call this with the
     * apply lock held.
     */
    public RevisionSegment[] seal() {
        closeSegment();
        ScratchSpace space = scratch;
        if (space != null) {
            space.seal();
        }
        return segments;
    }

    /**
     * Stops appending to the open segment, and remembers only its sizes. A reference to it would
     * keep its shared arrays, which may take many megabytes.
     */
    private void closeSegment() {
        if (open.entries() > 0) {
            lastSegmentBytes = open.dataBytes();
            lastSegmentEntries = open.entries();
            open = NO_ROOM;
        }
    }

    /** Drops the first {@code count} segments, because the page store has them now. */
    public void drop(int count) {
        RevisionSegment[] before = removeFirst(count);
        ScratchSpace space = scratch;
        for (int i = 0; space != null && i < count; i++) {
            if (before[i] instanceof SpilledSegment spilled) {
                space.retire(spilled.file());
            }
        }
    }

    /** Removes the first segments, and returns the list as it was before. */
    private synchronized RevisionSegment[] removeFirst(int count) {
        RevisionSegment[] before = segments;
        long bytes = 0;
        long spilled = 0;
        for (int i = 0; i < count; i++) {
            bytes += before[i].bytes();
            spilled += before[i] instanceof SpilledSegment ? before[i].bytes() : 0;
        }
        segments = Arrays.copyOfRange(before, count, before.length);
        droppedBytes += bytes;
        spilledBytes -= spilled;
        return before;
    }

    /**
     * Closes the scratch files of dropped segments, unless they still have readers. Returns whether
     * such a file is left.
     */
    public boolean closeUnreadFiles() {
        ScratchSpace space = scratch;
        return space != null && space.closeUnread();
    }

    /** Closes all scratch files. Call this when there are no readers any more. */
    public void closeFiles() {
        ScratchSpace space = scratch;
        if (space != null) {
            space.close();
        }
    }

    /** {@link #bufferedBytes} without what has spilled. */
    public long heapBytes() {
        return Math.max(0, bufferedBytes() - spilledBytes);
    }

    /**
     * Size of the pairs in the buffer, and of the arrays that they share. Approximate while others
     * append.
     */
    public long bufferedBytes() {
        return appendedBytes - droppedBytes;
    }
}
