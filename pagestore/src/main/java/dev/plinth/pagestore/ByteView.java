package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.format.Bytes;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/**
 * A reusable view of a key or value. {@link Bucket#get(byte[], ByteView)} and cursors fill it
 * without allocating anything. Owned by one thread.
 *
 * <p>A view keeps showing the bytes that it was pointed to, even if the transaction then replaces
 * or deletes them. Once that transaction has ended, reading the bytes throws {@link
 * DatabaseException.TransactionClosed}.
 */
public final class ByteView {
    private static final byte[] NO_SCRATCH = {};

    private MemorySegment segment = MemorySegment.NULL;
    private @Nullable Transaction transaction;
    private long offset;
    private int length;

    /** For keys passed as segments: the search needs them in an array. */
    private byte[] scratch = NO_SCRATCH;

    /** Creates an empty view. */
    public ByteView() {}

    /**
     * The segment that contains the bytes. Ignore everything outside the view's range. Do not keep
     * the segment: after the transaction, it may show other bytes.
     */
    public MemorySegment segment() {
        if (transaction != null) {
            transaction.requireOpen();
        }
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
        return segment().get(ValueLayout.JAVA_BYTE, offset + checkIndex(index, 1));
    }

    /**
     * Reads eight bytes as a big-endian number. Compared as unsigned, such numbers sort as keys do.
     */
    public long getLongBigEndian(int index) {
        return Long.reverseBytes(segment().get(Bytes.LONG, offset + checkIndex(index, Long.BYTES)));
    }

    /** Copies a part of the bytes. */
    public void copyTo(int index, byte[] target, int targetIndex, int count) {
        checkIndex(index, count);
        MemorySegment.copy(
                segment(), ValueLayout.JAVA_BYTE, offset + index, target, targetIndex, count);
    }

    /** Copies the bytes to a new array. */
    public byte[] toByteArray() {
        return Bytes.copy(segment(), offset, length);
    }

    /** Whether the view and the array contain the same bytes. */
    public boolean contentEquals(byte[] other) {
        return Bytes.compare(segment(), offset, length, other, other.length) == 0;
    }

    private int checkIndex(int index, int count) {
        return java.util.Objects.checkFromIndexSize(index, count, length);
    }

    // Stores references only if they have changed, to avoid the garbage collector's write barrier.
    @SuppressWarnings({"ReferenceEquality", "MemorySegmentReferenceEquality"})
    void set(Transaction owner, MemorySegment newSegment, long newOffset, int newLength) {
        if (transaction != owner) {
            transaction = owner;
        }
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
