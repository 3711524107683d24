package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * Loads memory that a read is about to need, so that the processor waits for it once instead of
 * several times. Java has no prefetch instruction, but the processor also overlaps loads that do
 * not depend on each other. An object belongs to one cursor.
 */
final class Prefetch {
    private static final int CACHE_LINE_BYTES = 64;

    /** This covers the header and 23 elements. Even the smallest page is longer. */
    private static final int PAGE_START_BYTES = 6 * CACHE_LINE_BYTES;

    /** A split leaves at most this many values in a leaf that has overflow pages. */
    private static final int LARGE_VALUES_MAX = 4;

    /** The most leaves that {@link #leaves} takes. More would push each other out of the cache. */
    static final int LEAVES_MAX = 16;

    private final long[] leafOffsets = new long[LEAVES_MAX];
    private final long[] valueEdges = new long[2 * LARGE_VALUES_MAX * LEAVES_MAX];

    /** Loads a page's first elements together with its header. */
    static void pageStart(MemorySegment map, long page) {
        int sum = 0;
        for (int at = 0; at < PAGE_START_BYTES; at += CACHE_LINE_BYTES) {
            sum += map.get(Bytes.INT, page + at);
        }
        use(sum);
    }

    /**
     * Loads the headers of a branch's children {@code [from, to)}, and then both ends of their
     * first values, next to which the keys are. With large values, each of these is in another page
     * of memory. It stops at a child that is not validated, which may be damaged or on the device.
     */
    void leaves(Pages pages, long branch, int from, int to) {
        MemorySegment map = pages.map();
        int leaves = 0;
        for (int i = from; i < to; i++) {
            long page = BranchPage.child(map, BranchPage.element(branch, i));
            if (!pages.isChecked(page)) {
                break;
            }
            leafOffsets[leaves++] = page * pages.pageSize();
        }
        load(map, leafOffsets, leaves);
        int edges = 0;
        for (int i = 0; i < leaves && PageHeader.isLeaf(map, leafOffsets[i]); i++) {
            int count = Math.min(PageHeader.count(map, leafOffsets[i]), LARGE_VALUES_MAX);
            for (int index = 0; index < count; index++) {
                long element = LeafPage.element(leafOffsets[i], index);
                long start = LeafPage.valueOffset(map, element);
                // An empty value may be at the very end of the file.
                long last = start + LeafPage.valueSize(map, element) - 1;
                valueEdges[edges++] = Math.min(start, last);
                valueEdges[edges++] = last;
            }
        }
        load(map, valueEdges, edges);
    }

    /** The processor looks only some hundred instructions ahead, so this loop does nothing else. */
    private static void load(MemorySegment map, long[] offsets, int count) {
        int sum = 0;
        for (int i = 0; i < count; i++) {
            sum += map.get(ValueLayout.JAVA_BYTE, offsets[i]);
        }
        use(sum);
    }

    /** The compiler would remove loads whose result nobody uses. */
    private static void use(int sum) {
        if (sum == Integer.MIN_VALUE) {
            Thread.onSpinWait();
        }
    }
}
