package dev.plinth.pagestore;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;

/**
 * Finds adjacent leaves whose content fits into fewer pages, so that {@link OnlineShrink} can merge
 * them. The <em>width</em> of a merge is its number of leaves. This class reads only committed
 * pages, and is for one thread.
 *
 * <p>A merge must save at least one page for every {@value #WIDTH_PER_SAVED_PAGE} leaves, or it is
 * not worth the writes. The number of resulting pages is computed with the same rule as {@code
 * tree.Split}. So every merge found really saves pages, and repeated searches eventually find none.
 */
final class LeafMergeFinder {
    /** How many leaves to merge at once, to keep each step short. */
    private static final int WIDTH_MAX = 16;

    private static final int WIDTH_PER_SAVED_PAGE = 8;

    /** Minimum number of keys per page, as after a split. */
    private static final int KEYS_MIN = 2;

    private final Pages pages;
    private final MemorySegment map;

    /** How many bytes a merged leaf is filled with before the next one begins. */
    private final long thresholdBytes;

    // The leaves that the evaluated merge would produce: the pages of the full ones, and the bytes
    // and keys of the one that is being filled.
    private long finishedPages;
    private long currentLeafBytes;
    private int currentLeafKeys;

    /** Receives the merges found. */
    @FunctionalInterface
    interface MergeConsumer {
        /**
         * Receives one merge: {@code count} adjacent children of the branch, from the index {@code
         * first}.
         */
        void accept(int first, int count);
    }

    LeafMergeFinder(Pages pages, double fillFraction) {
        this.pages = pages;
        this.map = pages.map();
        this.thresholdBytes = (long) (pages.pageSize() * fillFraction);
    }

    /**
     * Searches the children of the branch page at the byte offset {@code branch}. Does nothing if
     * they are branches themselves.
     */
    void find(long branch, MergeConsumer consumer) {
        int count = PageHeader.count(map, branch);
        int first = 0;
        while (first + 1 < count) {
            int width = countLeavesToMerge(branch, first, Math.min(WIDTH_MAX, count - first));
            if (width > 0) {
                consumer.accept(first, width);
            }
            first += Math.max(1, width);
        }
    }

    /** How many leaves to merge, beginning with the one at {@code first}; 0 for none. */
    private int countLeavesToMerge(long branch, int first, int widthMax) {
        finishedPages = 0;
        currentLeafBytes = PageHeader.SIZE;
        currentLeafKeys = 0;
        long bestSavedPages = 0;
        int best = 0;
        for (int width = 1; width <= widthMax; width++) {
            long child = BranchPage.child(map, BranchPage.element(branch, first + width - 1));
            long leaf = pages.locate(child);
            if (!PageHeader.isLeaf(map, leaf) || PageHeader.overflow(map, leaf) > 0) {
                break;
            }
            addLeaf(leaf);
            long savedPages = width - finishedPages - pagesOf(currentLeafBytes);
            if (savedPages > bestSavedPages && savedPages * WIDTH_PER_SAVED_PAGE >= width) {
                bestSavedPages = savedPages;
                best = width;
            }
        }
        return best;
    }

    /** Adds a leaf's elements to the merge being evaluated. */
    private void addLeaf(long leaf) {
        int count = PageHeader.count(map, leaf);
        for (int i = 0; i < count; i++) {
            long element = LeafPage.element(leaf, i);
            long bytes =
                    (long) LeafPage.ELEMENT_SIZE
                            + LeafPage.keySize(map, element)
                            + LeafPage.valueSize(map, element);
            if (currentLeafKeys >= KEYS_MIN && currentLeafBytes + bytes > thresholdBytes) {
                finishedPages += pagesOf(currentLeafBytes);
                currentLeafBytes = PageHeader.SIZE;
                currentLeafKeys = 0;
            }
            currentLeafBytes += bytes;
            currentLeafKeys++;
        }
    }

    private long pagesOf(long bytes) {
        return (bytes + pages.pageSize() - 1) / pages.pageSize();
    }
}
