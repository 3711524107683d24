package dev.plinth.pagestore.format;

import java.lang.foreign.MemorySegment;

/**
 * Searches the sorted elements of a branch or a leaf.
 *
 * <p>In a large tree, nearly every comparison in the lower levels misses the CPU caches. So a
 * search can start at an estimate of the key's position, and move away from it in growing steps
 * until it has passed the key. From then on, or without an estimate, it is a binary search. The
 * estimate only affects the speed: the worst one costs about four comparisons more than none.
 */
final class PageSearch {
    /** No page has this many elements, so with this step every probe is in the middle. */
    private static final int STEP_MAX = PageHeader.COUNT_MAX + 1;

    private PageSearch() {}

    /**
     * Returns the index of the key, or {@code -(insertion point) - 1}.
     *
     * @param page the page's byte offset in the segment
     * @param posField where in an element the key's position is stored. The key's size follows it
     * @param first the index of the first element to look at
     * @param estimate a guess of the key's position in the page, from 0 (first) to 1 (last);
     *     negative if there is none
     */
    static int search(
            MemorySegment segment,
            long page,
            int posField,
            int first,
            byte[] key,
            int keyLength,
            float estimate) {
        int count = PageHeader.count(segment, page);
        int low = first;
        int high = count - 1;
        int step = estimate < 0 ? STEP_MAX : 1;
        int probe =
                estimate < 0
                        ? (low + high) >> 1
                        : Math.max(low, Math.min(high, (int) (estimate * count + 0.5f)));
        while (low <= high) {
            // The elements of branches have the same size as those of leaves.
            long element = LeafPage.element(page, probe);
            long posAndSize = segment.get(Bytes.LONG, element + posField);
            long storedKeyOffset = element + (posAndSize & 0xFFFF_FFFFL);
            int order =
                    Bytes.compare(
                            segment, storedKeyOffset, (int) (posAndSize >>> 32), key, keyLength);
            if (order < 0) {
                low = probe + 1;
                probe = Math.min(probe + step, (low + high) >> 1);
            } else if (order > 0) {
                high = probe - 1;
                probe = Math.max(probe - step, (low + high) >> 1);
            } else {
                return probe;
            }
            step = Math.min(3 * step, STEP_MAX);
        }
        return -(low + 1);
    }
}
