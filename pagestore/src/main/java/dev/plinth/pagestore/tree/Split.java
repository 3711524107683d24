package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.format.PageHeader;
import java.util.Arrays;

/**
 * Divides a node into pages by bbolt's rule. As long as the rest has more than four elements and at
 * least a page of bytes, split before the element that would exceed the fill level. Leave at least
 * two elements on the left and three on the right. The final rest becomes one run, with several
 * pages if its values are large.
 */
final class Split {
    private static final double FILL_PERCENT_MIN = 0.1;
    private static final double FILL_PERCENT_MAX = 1.0;
    private static final int KEYS_MIN = 2;

    private final int pageSize;
    private final long thresholdBytes;

    Split(int pageSize, double fillPercent) {
        this.pageSize = pageSize;
        double fill = Math.clamp(fillPercent, FILL_PERCENT_MIN, FILL_PERCENT_MAX);
        this.thresholdBytes = (long) (pageSize * fill);
    }

    /** The ends (exclusive) of the pieces, in order. The last one is the node's element count. */
    int[] pieces(PageNode node) {
        int count = node.count();
        int[] ends = new int[1];
        int pieces = 0;
        int from = 0;
        long rest = node.serializedBytes();
        while (count - from > 2 * KEYS_MIN && rest >= pageSize) {
            int to = from;
            long bytes = PageHeader.SIZE;
            for (int i = from; i < count - KEYS_MIN; i++) {
                to = i;
                long element = node.elementBytes(i);
                if (i - from >= KEYS_MIN && bytes + element > thresholdBytes) {
                    break;
                }
                bytes += element;
            }
            // The last element examined stays on the right, even if the loop ended without finding
            // a split.
            rest -= serializedBytes(node, from, to) - PageHeader.SIZE;
            if (pieces + 1 == ends.length) {
                ends = Arrays.copyOf(ends, ends.length * 2);
            }
            ends[pieces++] = to;
            from = to;
        }
        if (pieces == ends.length) {
            ends = Arrays.copyOf(ends, pieces + 1);
        }
        ends[pieces++] = count;
        return pieces == ends.length ? ends : Arrays.copyOf(ends, pieces);
    }

    /** Size of the elements {@code [from, to)} as one page. */
    long serializedBytes(PageNode node, int from, int to) {
        if (from == 0 && to == node.count()) {
            return node.serializedBytes();
        }
        long bytes = PageHeader.SIZE;
        for (int i = from; i < to; i++) {
            bytes += node.elementBytes(i);
        }
        return bytes;
    }
}
