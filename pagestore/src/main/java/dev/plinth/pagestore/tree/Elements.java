package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import java.lang.foreign.MemorySegment;

/**
 * Reads and copies the <em>elements</em> of {@link LeafPage} and {@link BranchPage}: the fixed-size
 * headers that locate each key in its page. It accesses an element as two longs instead of field by
 * field. Each access to a memory segment costs bounds checks, and a commit handles every element of
 * every changed page.
 *
 * <p>A leaf element's first long has the flags in its low half and the key's position in its high
 * half. Its second long has the sizes of the key and the value. A branch element's first long has
 * the key's position in its low half and the key's size in its high half. Its second long is the
 * child's page id.
 */
final class Elements {
    /** The size of an element, which is the same in leaves and branches. */
    static final int SIZE = LeafPage.ELEMENT_SIZE;

    private static final long LOW_HALF = 0xFFFF_FFFFL;

    private Elements() {}

    /** The size of an element's key and value together. */
    static long dataBytes(boolean leaf, MemorySegment segment, long element) {
        return leaf
                ? sumOfHalves(segment.get(Bytes.LONG, element + Long.BYTES))
                : BranchPage.keySize(segment, element);
    }

    private static long sumOfHalves(long sizes) {
        return (sizes & LOW_HALF) + (sizes >>> 32);
    }

    static long keyOffset(boolean leaf, MemorySegment segment, long element) {
        return leaf ? LeafPage.keyOffset(segment, element) : BranchPage.keyOffset(segment, element);
    }

    static int keySize(boolean leaf, MemorySegment segment, long element) {
        return leaf ? LeafPage.keySize(segment, element) : BranchPage.keySize(segment, element);
    }

    /** Makes a branch element point to another page. */
    static void setChild(MemorySegment segment, long element, long child) {
        segment.set(Bytes.LONG, element + Long.BYTES, child);
    }

    /**
     * Copies adjacent elements to another page, with their data (keys and values). The data takes a
     * single copy if it is contiguous in the source, as in every page that bbolt or we have
     * written.
     *
     * @param from offset of the first element in {@code source}
     * @param to offset of the first element in {@code target}
     * @param data offset in {@code target} at which the data begins
     * @return where the copied data ends in the target
     */
    static long copy(
            boolean leaf,
            MemorySegment source,
            long from,
            int count,
            MemorySegment target,
            long to,
            long data) {
        // The source's data from start to end is not copied yet. Adding shift gives its offset in
        // the target.
        long start = keyOffset(leaf, source, from);
        long end = start;
        long shift = data - start;
        for (int i = 0; i < count; i++) {
            long element = from + (long) i * SIZE;
            long targetElement = to + (long) i * SIZE;
            long firstLong = source.get(Bytes.LONG, element);
            long secondLong = source.get(Bytes.LONG, element + Long.BYTES);
            long sourceKeyOffset = element + (leaf ? firstLong >>> 32 : firstLong & LOW_HALF);
            if (sourceKeyOffset != end) {
                // The source has a gap here. Copy the data before it.
                MemorySegment.copy(source, start, target, start + shift, end - start);
                shift += end - sourceKeyOffset;
                start = sourceKeyOffset;
            }
            // An element stores the position of its key relative to itself.
            long position = sourceKeyOffset + shift - targetElement;
            target.set(
                    Bytes.LONG,
                    targetElement,
                    leaf
                            ? position << 32 | (firstLong & LeafPage.BUCKET_FLAG)
                            : (firstLong & ~LOW_HALF) | position);
            target.set(Bytes.LONG, targetElement + Long.BYTES, secondLong);
            end = sourceKeyOffset + (leaf ? sumOfHalves(secondLong) : firstLong >>> 32);
        }
        MemorySegment.copy(source, start, target, start + shift, end - start);
        return end + shift;
    }
}
