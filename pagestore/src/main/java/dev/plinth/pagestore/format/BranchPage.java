package dev.plinth.pagestore.format;

import java.lang.foreign.MemorySegment;

/**
 * The layout of a branch page in bbolt's format: the header, an array of elements, then the keys.
 *
 * <pre>
 *  element     0           4           8                       16
 *             +-----------+-----------+-----------------------+
 *             | pos       | ksize     | pgid of the child     |
 *             +-----------+-----------+-----------------------+
 *  data, at element + pos:  key (ksize bytes)
 * </pre>
 *
 * <p>A pgid is a page id. Key i is the first key that child i had when the branch was last written.
 * It is a lower bound for the child's keys, except that searches for smaller keys go to child 0.
 *
 * <p>The parameters {@code page} and {@code element} are byte offsets in the segment.
 */
public final class BranchPage {
    public static final int ELEMENT_SIZE = 16;

    private static final int POS = 0;
    private static final int KEY_SIZE = 4;
    private static final int CHILD = 8;

    private BranchPage() {}

    public static long element(long page, int index) {
        return page + PageHeader.SIZE + (long) index * ELEMENT_SIZE;
    }

    public static long keyOffset(MemorySegment segment, long element) {
        return element + (segment.get(Bytes.INT, element + POS) & 0xFFFF_FFFFL);
    }

    public static int keySize(MemorySegment segment, long element) {
        return segment.get(Bytes.INT, element + KEY_SIZE);
    }

    public static long child(MemorySegment segment, long element) {
        return segment.get(Bytes.LONG, element + CHILD);
    }

    public static void writeElement(
            MemorySegment segment, long element, int pos, int keySize, long child) {
        segment.set(Bytes.INT, element + POS, pos);
        segment.set(Bytes.INT, element + KEY_SIZE, keySize);
        segment.set(Bytes.LONG, element + CHILD, child);
    }

    /**
     * Finds the child to descend to: the last element whose key is not greater than the search key,
     * or 0. The page must be validated.
     */
    public static int search(MemorySegment segment, long page, byte[] key, int keyLength) {
        return search(segment, page, key, keyLength, /* estimate= */ -1);
    }

    /**
     * Finds the child to descend to, and is faster if the estimate is good. The result does not
     * depend on the estimate.
     *
     * @param estimate a guess of the key's position in the page, from 0 (first) to 1 (last);
     *     negative if there is no estimate
     */
    public static int search(
            MemorySegment segment, long page, byte[] key, int keyLength, float estimate) {
        int index = PageSearch.search(segment, page, POS, /* first= */ 1, key, keyLength, estimate);
        // Without an equal key, the index is -(insertion point) - 1. Take the child before that
        // point.
        return index >= 0 ? index : -index - 2;
    }
}
