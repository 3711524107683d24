package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.format.PageHeader;
import java.util.Arrays;

/**
 * Decides where a commit splits a B+tree node. Each piece becomes a page, with overflow pages if it
 * needs them.
 *
 * <p>The basic rule is bbolt's. As long as the rest has more than four elements and at least a page
 * of bytes, split before the element that would exceed the fill level. Leave at least two elements
 * on the left and three on the right.
 *
 * <p>Two more rules apply, unless the file must equal bbolt's or the caller has set a fill level:
 *
 * <ul>
 *   <li>If the tree has grown at its end, the last node of each level is divided into full pages.
 *       Ascending keys are never inserted into those pages, so they need no spare room.
 *   <li>A new <em>large</em> value, which spans many pages, gets a leaf of its own and keeps it.
 *       Otherwise, a put or a deletion would copy up to three neighbouring values, for which a full
 *       disk has no room.
 * </ul>
 */
final class Split {
    private static final double FILL_PERCENT_MIN = 0.1;
    private static final double FILL_PERCENT_MAX = 1.0;
    private static final int KEYS_MIN = 2;

    /** The limit of a page header's count. Only pages of more than 1 MiB can reach it. */
    private static final int ELEMENTS_MAX = PageHeader.COUNT_MAX - 1;

    private final int pageSize;
    private final long thresholdBytes;
    private final boolean followsBbolt;

    /** Whether the two additional rules of the class comment apply. */
    private final boolean usesAdditionalRules;

    Split(BucketTree tree) {
        this.pageSize = tree.pageSize();
        double fill = Math.clamp(tree.fillPercent(), FILL_PERCENT_MIN, FILL_PERCENT_MAX);
        this.thresholdBytes = (long) (pageSize * fill);
        this.followsBbolt = tree.space().followsBbolt;
        this.usesAdditionalRules = !followsBbolt && !tree.hasFillPercent();
    }

    /**
     * Returns how many elements at the start of a leaf stay in their committed page: either all
     * elements of that page, or none. They stay if they are unchanged, and so large that rewriting
     * them together with the new elements would save no space.
     *
     * @param isGrowingEnd whether the node is the last of its level, in a tree that has grown there
     */
    int countKeptElements(PageNode node, boolean isGrowingEnd) {
        if (followsBbolt || node.pageCount < 2 || !node.isLeaf()) {
            return 0;
        }
        int oldCount = node.unchangedPageElementCount();
        if (oldCount == 0 || oldCount == node.count()) {
            return 0;
        }
        // At a growing end, it is enough that the elements take more than a page on average.
        boolean isKept =
                (isGrowingEnd && oldCount >= KEYS_MIN && node.pageCount > oldCount)
                        || (separatesLargeValues(node) && node.isLarge(oldCount - 1));
        return isKept ? oldCount : 0;
    }

    private boolean separatesLargeValues(PageNode node) {
        return usesAdditionalRules && node.separatesLargeValues();
    }

    /**
     * The ends (exclusive) of the pieces from element {@code start} on, in order. The last one is
     * the node's element count.
     */
    int[] pieceEnds(PageNode node, int start, boolean isGrowingEnd) {
        int count = node.count();
        long threshold = usesAdditionalRules && isGrowingEnd ? pageSize : thresholdBytes;
        int[] ends = new int[1];
        int pieces = 0;
        int from = start;
        long remainingBytes = node.serializedBytes(from, count);
        while (remainingBytes >= pageSize || count - from > ELEMENTS_MAX) {
            int to = count;
            if (count - from > 2 * KEYS_MIN) {
                to = Math.min(endByFill(node, from, threshold), from + ELEMENTS_MAX);
            } else if (remainingBytes > Integer.MAX_VALUE) {
                // An element has only 32 bits for the position of its key.
                to = Math.min(count, from + KEYS_MIN);
            }
            if (separatesLargeValues(node)) {
                to = endAtLargeValue(node, from, to);
            }
            if (to == count) {
                break;
            }
            remainingBytes -= node.serializedBytes(from, to) - PageHeader.SIZE;
            // Always leave room for the last end.
            if (pieces + 1 == ends.length) {
                ends = Arrays.copyOf(ends, ends.length * 2);
            }
            ends[pieces++] = to;
            from = to;
        }
        ends[pieces++] = count;
        return pieces == ends.length ? ends : Arrays.copyOf(ends, pieces);
    }

    /** Returns the end (exclusive) of the piece that starts at {@code from}, by the basic rule. */
    private static int endByFill(PageNode node, int from, long threshold) {
        int last = node.count() - KEYS_MIN - 1;
        long bytes = PageHeader.SIZE;
        for (int i = from; i < last; i++) {
            bytes += node.elementBytes(i);
            if (i - from >= KEYS_MIN && bytes > threshold) {
                return i;
            }
        }
        return last;
    }

    /** Shortens the piece {@code [from, to)} so that it is one large element, or has none. */
    private static int endAtLargeValue(PageNode node, int from, int to) {
        for (int i = from; i < to; i++) {
            if (node.isLarge(i)) {
                return Math.max(i, from + 1);
            }
        }
        return to;
    }
}
