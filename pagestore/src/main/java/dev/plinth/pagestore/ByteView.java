package dev.plinth.pagestore;

import dev.plinth.pagestore.format.Bytes;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * A reusable view of a key or value. {@link Bucket#get(byte[], ByteView)} and cursors fill it
 * without allocating anything. Owned by one thread.
 *
 * <p>The content is valid until the transaction ends; in a write transaction, until the bucket next
 * changes. Reading it later does not crash, but may return other bytes. If you want such a mistake
 * to fail, use the segments that {@link Bucket#get(byte[])} returns.
 */
public final class ByteView {
    private static final byte[] NO_SCRATCH = {};

    private MemorySegment segment = MemorySegment.NULL;
    private long offset;
    private int length;

    /** For keys passed as segments: the search needs them in an array. */
    private byte[] scratch = NO_SCRATCH;

    /** Creates an empty view. */
    public ByteView() {}

    /** The segment that contains the bytes. Ignore everything outside the view's range. */
    public MemorySegment segment() {
        return segment;
    }

    /** Offset of the first byte in {@link #segment}. */
    public long offset() {
        return offset;
    }

    /** Number of bytes. */
    public int length() {
        return length;
    }

    /** The byte at an index from 0. */
    public byte get(int index) {
        return segment.get(ValueLayout.JAVA_BYTE, offset + checkIndex(index, 1));
    }

    /**
     * Reads eight bytes as a big-endian number. Compared as unsigned, such numbers sort as keys do.
     */
    public long getLongBigEndian(int index) {
        return Long.reverseBytes(segment.get(Bytes.LONG, offset + checkIndex(index, Long.BYTES)));
    }

    /** Copies a part of the bytes. */
    public void copyTo(int index, byte[] target, int targetIndex, int count) {
        checkIndex(index, count);
        MemorySegment.copy(
                segment, ValueLayout.JAVA_BYTE, offset + index, target, targetIndex, count);
    }

    /** Copies the bytes to a new array. */
    public byte[] toByteArray() {
        return Bytes.copy(segment, offset, length);
    }

    /** Whether the view and the array contain the same bytes. */
    public boolean contentEquals(byte[] other) {
        return length == other.length
                && Bytes.compare(segment, offset, length, other, other.length) == 0;
    }

    private int checkIndex(int index, int count) {
        return java.util.Objects.checkFromIndexSize(index, count, length);
    }

    // Stores the segment only if it has changed, to avoid the garbage collector's write barrier.
    @SuppressWarnings({"ReferenceEquality", "MemorySegmentReferenceEquality"})
    void set(MemorySegment newSegment, long newOffset, int newLength) {
        if (segment != newSegment) {
            segment = newSegment;
        }
        offset = newOffset;
        length = newLength;
    }

    /** Copies a key to a reused array, which may be longer than the key, and returns that array. */
    byte[] copyToScratch(MemorySegment key) {
        int size = Math.toIntExact(key.byteSize());
        if (scratch.length < size) {
            scratch = new byte[Integer.highestOneBit(size) << 1];
        }
        MemorySegment.copy(key, ValueLayout.JAVA_BYTE, 0, scratch, 0, size);
        return scratch;
    }
}
