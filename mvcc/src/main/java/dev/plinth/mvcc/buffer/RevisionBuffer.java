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
 * <p>The apply loop appends. The <em>committer</em> is the thread that flushes the buffer. It
 * <em>seals</em> the segments, so that they get no more entries, and drops them once the page store
 * has them. Both threads change the list of segments while holding this object's monitor for a few
 * instructions. Readers get the list as an immutable array.
 *
 * <p>After {@link #enableSpilling}, a transaction that outgrows a limit <em>spills</em> to a
 * scratch file: one {@link SpilledSegment} replaces the transaction's segments. The committer
 * cannot have sealed those, because the transaction holds the apply lock. A reader that has loaded
 * the list before can still use the replaced segments.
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

    private static final VarHandle APPENDED_BYTES;

    static {
        try {
            APPENDED_BYTES =
                    MethodHandles.lookup()
                            .findVarHandle(RevisionBuffer.class, "appendedBytes", long.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private volatile RevisionSegment[] segments = NONE;

    /** The segment that gets the next entries, if it has room. */
    private RevisionSegment currentSegment = NO_ROOM;

    // How much of the last closed segment was used. This decides the next segment's size.
    private int lastSegmentBytes;
    private int lastSegmentEntries;

    // Each of these has a single writer: the apply loop or the committer.
    private volatile long appendedBytes;
    private volatile long droppedBytes;

    private int lastOffset;

    private volatile @Nullable ScratchSpace scratch;
    private int spillThresholdBytes = Integer.MAX_VALUE;

    private long lastSpilledRevision = -1;

    /**
     * The part of {@link #bufferedBytes} that is in scratch files. Written with this object's
     * monitor held.
     */
    private volatile long spilledBytes;

    /**
     * Makes a transaction spill each time its segments on the heap reach {@code thresholdBytes}.
     * Call this once, before the first append.
     */
    public void enableSpilling(Disk disk, Path path, int thresholdBytes, Epochs epochs) {
        spillThresholdBytes = thresholdBytes;
        scratch = new ScratchSpace(disk, path, epochs);
    }

    /**
     * Appends an entry, and leaves {@code pairBytes} of room for its encoded key-value pair.
     *
     * @return the array in which the caller must write the encoded pair at {@link #lastOffset}
     * @throws dev.plinth.pagestore.error.DatabaseException.Failed if it cannot spill
     */
    public byte[] append(long main, int sub, boolean tombstone, int pairBytes) {
        if (!currentSegment.hasRoom(pairBytes)) {
            closeSegment();
            spillIfLarge(main);
            openSegment(
                    new RevisionSegment(
                            main, sub, nextSegmentBytes(pairBytes), nextSegmentEntries()));
        }
        lastOffset = currentSegment.append(main, tombstone, pairBytes);
        // Cheaper than a volatile write, and there is no other writer.
        APPENDED_BYTES.setRelease(this, appendedBytes + pairBytes);
        return currentSegment.data();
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
            heapBytes += Math.max(all[first].capacityBytes(), all[first].pairBytes());
        }
        if (heapBytes >= spillThresholdBytes) {
            List<RevisionSegment> parts = Arrays.asList(all).subList(first, all.length);
            replaceLast(parts.size(), space.write(parts));
            lastSpilledRevision = main;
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
        spilledBytes += spilled.pairBytes();
    }

    /** Whether the current transaction, which has this revision, has spilled. */
    public boolean hasSpilled(long main) {
        return lastSpilledRevision == main;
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
     * @param insertionOffset the offset in {@link #lastData} at which the value would stand within
     *     its pair
     */
    public void setSharedValue(int insertionOffset, byte[] array, int offset, int length) {
        currentSegment.setSharedValue(insertionOffset, array, offset, length);
        APPENDED_BYTES.setRelease(this, appendedBytes + array.length);
    }

    /**
     * Chooses the size of the next segment. Normally, that is twice what the previous one used, so
     * that a light load does not zero memory that it never uses. There are two exceptions:
     *
     * <ul>
     *   <li>A long pair gets a segment of exactly its size, because spare room might not fit
     *       another such pair.
     *   <li>If the previous segment had the maximum number of entries, the next one gets only a
     *       sixteenth more bytes than that one used. The tombstones of a large delete would
     *       otherwise take twice their size.
     * </ul>
     */
    private int nextSegmentBytes(int firstPairBytes) {
        if (firstPairBytes > Math.min(RevisionSegment.DATA_BYTES_MAX, spillThresholdBytes) / 4) {
            return firstPairBytes;
        }
        long wanted =
                lastSegmentEntries == RevisionSegment.ENTRIES_MAX
                        ? lastSegmentBytes * 17L / 16
                        : 2L * lastSegmentBytes;
        return Math.clamp(
                wanted, Math.max(firstPairBytes, DATA_BYTES_MIN), RevisionSegment.DATA_BYTES_MAX);
    }

    private int nextSegmentEntries() {
        return Math.clamp(2L * lastSegmentEntries, ENTRIES_MIN, RevisionSegment.ENTRIES_MAX);
    }

    /** Index of the last appended entry in its segment. */
    public int lastEntry() {
        return currentSegment.entryCount() - 1;
    }

    /** Where the data of the last appended entry starts in its segment. */
    public int lastOffset() {
        return lastOffset;
    }

    /** The array that {@link #append} has returned last. */
    public byte[] lastData() {
        return currentSegment.data();
    }

    public RevisionSegment lastSegment() {
        return currentSegment;
    }

    private synchronized void openSegment(RevisionSegment segment) {
        currentSegment = segment;
        // Readers take the array without a lock, so it must be complete before they can see it.
        RevisionSegment[] longer = Arrays.copyOf(segments, segments.length + 1);
        longer[longer.length - 1] = currentSegment;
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
        if (currentSegment.entryCount() > 0) {
            lastSegmentBytes = currentSegment.dataBytes();
            lastSegmentEntries = currentSegment.entryCount();
            currentSegment = NO_ROOM;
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
            bytes += before[i].pairBytes();
            spilled += before[i] instanceof SpilledSegment ? before[i].pairBytes() : 0;
        }
        segments = Arrays.copyOfRange(before, count, before.length);
        droppedBytes += bytes;
        spilledBytes -= spilled;
        return before;
    }

    /**
     * Closes the scratch files of dropped segments, unless they still have readers. Returns whether
     * a file had to stay open for its readers.
     */
    public boolean closeUnusedScratchFiles() {
        ScratchSpace space = scratch;
        return space != null && space.closeUnused();
    }

    /** Closes all scratch files. Call this when there are no readers any more. */
    public void closeScratchFiles() {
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
