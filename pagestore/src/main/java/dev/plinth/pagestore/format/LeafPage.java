package dev.plinth.pagestore.format;

import java.lang.foreign.MemorySegment;

/**
 * The layout of a leaf page in bbolt's format: the header, an array of elements, then keys and
 * values.
 *
 * <pre>
 *  element     0           4           8           12          16
 *             +-----------+-----------+-----------+-----------+
 *             | flags     | pos       | ksize     | vsize     |
 *             +-----------+-----------+-----------+-----------+
 *  data, at element + pos:  key (ksize bytes), value (vsize bytes)
 * </pre>
 *
 * <p>If bit 0 of flags is set, the value is a bucket ({@link BucketHeader}).
 *
 * <p>The parameters {@code page} and {@code element} are byte offsets in the segment, and {@code
 * keyLength} says how many bytes at the start of {@code key} are the key. The methods trust the
 * offsets in the page, so the caller must have validated it.
 */
public final class LeafPage {
    public static final int ELEMENT_SIZE = 16;
    public static final int BUCKET_FLAG = 0x01;

    private static final int FLAGS = 0;
    private static final int POS = 4;
    private static final int KEY_SIZE = 8;
    private static final int VALUE_SIZE = 12;

    private LeafPage() {}

    /** The offset of element {@code index} of the page at {@code page}. */
    public static long element(long page, int index) {
        return page + PageHeader.SIZE + (long) index * ELEMENT_SIZE;
    }

    public static boolean isBucket(MemorySegment segment, long element) {
        return (segment.get(Bytes.INT, element + FLAGS) & BUCKET_FLAG) != 0;
    }

    public static int flags(MemorySegment segment, long element) {
        return segment.get(Bytes.INT, element + FLAGS);
    }

    public static long keyOffset(MemorySegment segment, long element) {
        return element + (segment.get(Bytes.INT, element + POS) & 0xFFFF_FFFFL);
    }

    public static int keySize(MemorySegment segment, long element) {
        return segment.get(Bytes.INT, element + KEY_SIZE);
    }

    public static int valueSize(MemorySegment segment, long element) {
        return segment.get(Bytes.INT, element + VALUE_SIZE);
    }

    public static long valueOffset(MemorySegment segment, long element) {
        return keyOffset(segment, element) + keySize(segment, element);
    }

    public static void writeElement(
            MemorySegment segment, long element, int flags, int pos, int keySize, int valueSize) {
        segment.set(Bytes.INT, element + FLAGS, flags);
        segment.set(Bytes.INT, element + POS, pos);
        segment.set(Bytes.INT, element + KEY_SIZE, keySize);
        segment.set(Bytes.INT, element + VALUE_SIZE, valueSize);
    }

    /**
     * Returns the index of the element with the search key, or {@code -(insertion point) - 1} if
     * there is none.
     */
    public static int search(MemorySegment segment, long page, byte[] key, int keyLength) {
        return search(segment, page, key, keyLength, /* estimate= */ -1);
    }

    /**
     * Returns the index of the key, or {@code -(insertion point) - 1}, and is faster if the
     * estimate is good. The result does not depend on the estimate.
     *
     * @param estimate a guess of the key's position in the page, from 0 (first) to 1 (last);
     *     negative if there is no estimate
     */
    public static int search(
            MemorySegment segment, long page, byte[] key, int keyLength, float estimate) {
        return PageSearch.search(segment, page, POS, /* first= */ 0, key, keyLength, estimate);
    }
}
