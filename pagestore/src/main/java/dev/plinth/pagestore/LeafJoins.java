package dev.plinth.pagestore;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;

/**
 * Finds adjacent leaves whose content fits into fewer pages, so that {@link OnlineShrink} can join
 * them. The <em>width</em> of a join is its number of leaves. It reads only committed pages, and is
 * for one thread.
 *
 * <p>A join must save at least one page for every {@value #WIDTH_PER_SAVED_PAGE} leaves, or it is
 * not worth the writes. The number of resulting pages is computed with the same rule as {@code
 * tree.Split}. So every join found makes the file smaller, and the search terminates.
 */
final class LeafJoins {
    /** How many leaves to join at once, to keep each step short. */
    private static final int WIDTH_MAX = 16;

    private static final int WIDTH_PER_SAVED_PAGE = 8;

    /** Minimum number of keys per page, as after a split. */
    private static final int KEYS_MIN = 2;

    private final Pages pages;
    private final MemorySegment map;

    /** How many bytes a joined leaf is filled with before the next one begins. */
    private final long thresholdBytes;

    // The leaves that the evaluated join would produce: the pages of the full ones, and the bytes
    // and keys of the one that is being filled.
    private long finishedPages;
    private long lastBytes;
    private int lastKeys;

    /** Receives the joins found. */
    @FunctionalInterface
    interface Found {
        /**
         * Receives one join: {@code count} adjacent children of the branch, from the index {@code
         * first}.
         */
        void leaves(int first, int count);
    }

    LeafJoins(Pages pages, double fillPercent) {
        this.pages = pages;
        this.map = pages.map();
        this.thresholdBytes = (long) (pages.pageSize() * fillPercent);
    }

    /**
     * Searches the children of the branch page at the byte offset {@code branch}. Does nothing if
     * they are branches themselves.
     */
    void find(long branch, Found found) {
        int count = PageHeader.count(map, branch);
        int first = 0;
        while (first + 1 < count) {
            int width = bestWidth(branch, first, Math.min(WIDTH_MAX, count - first));
            if (width > 0) {
                found.leaves(first, width);
            }
            first += Math.max(1, width);
        }
    }

    /** How many leaves to join, beginning with the one at {@code first}; 0 for none. */
    private int bestWidth(long branch, int first, int widthMax) {
        finishedPages = 0;
        lastBytes = PageHeader.SIZE;
        lastKeys = 0;
        long saved = 0;
        int best = 0;
        for (int width = 1; width <= widthMax; width++) {
            long child = BranchPage.child(map, BranchPage.element(branch, first + width - 1));
            long leaf = pages.locate(child);
            if (!PageHeader.isLeaf(map, leaf) || PageHeader.overflow(map, leaf) > 0) {
                break;
            }
            addLeaf(leaf);
            long savedNow = width - finishedPages - pagesOf(lastBytes);
            if (savedNow > saved && savedNow * WIDTH_PER_SAVED_PAGE >= width) {
                saved = savedNow;
                best = width;
            }
        }
        return best;
    }

    /** Adds a leaf's elements to the join being evaluated. */
    private void addLeaf(long leaf) {
        int count = PageHeader.count(map, leaf);
        for (int i = 0; i < count; i++) {
            long element = LeafPage.element(leaf, i);
            long bytes =
                    (long) LeafPage.ELEMENT_SIZE
                            + LeafPage.keySize(map, element)
                            + LeafPage.valueSize(map, element);
            if (lastKeys >= KEYS_MIN && lastBytes + bytes > thresholdBytes) {
                finishedPages += pagesOf(lastBytes);
                lastBytes = PageHeader.SIZE;
                lastKeys = 0;
            }
            lastBytes += bytes;
            lastKeys++;
        }
    }

    private long pagesOf(long bytes) {
        return (bytes + pages.pageSize() - 1) / pages.pageSize();
    }
}
