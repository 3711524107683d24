package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds keys in the committed pages of a tree. It allocates nothing, and any thread may use it.
 *
 * <p>Pages are only validated on their first use. After that, each level costs the test of a bit
 * that records the validation, and a search, which starts at a {@link KeyEstimate} if there is one.
 */
public final class TreeSearch {
    public static final long NOT_FOUND = -1;

    private static final long NO_ELEMENT = -1;
    private static final int CACHE_LINE_BYTES = 64;

    /** This covers the header and 23 elements. Even the smallest page is longer. */
    private static final int PREFETCH_BYTES = 6 * CACHE_LINE_BYTES;

    private TreeSearch() {}

    /**
     * Finds a key.
     *
     * @param offset where the root page starts in the mapping
     * @return the offset of the leaf element with this key, or {@link #NOT_FOUND}
     */
    public static long find(Pages pages, long offset, byte[] key, int keyLength) {
        return find(pages, offset, key, keyLength, /* entered= */ null);
    }

    /**
     * Finds a key, and reports which leaf it has searched.
     *
     * @param entered gets the offset of that leaf, whether or not it has the key; may be null
     */
    public static long find(
            Pages pages, long offset, byte[] key, int keyLength, @Nullable LongConsumer entered) {
        MemorySegment map = pages.map();
        boolean usesEstimates = KeyEstimate.suits(key, keyLength);
        float estimate = KeyEstimate.NONE;
        // The branch element that has the first key after the current page. The last page of a
        // level has none.
        long upper = NO_ELEMENT;
        long page = offset;
        for (int depth = 1; !PageHeader.isLeaf(map, page); depth++) {
            int index = BranchPage.search(map, page, key, keyLength, estimate);
            long element = BranchPage.element(page, index);
            if (index + 1 < PageHeader.count(map, page)) {
                upper = element + BranchPage.ELEMENT_SIZE;
            }
            page = pages.locate(BranchPage.child(map, element));
            if (depth == Pages.DEPTH_MAX) {
                throw tooDeep(pages, page);
            }
            prefetch(map, page);
            if (usesEstimates && upper != NO_ELEMENT) {
                estimate = KeyEstimate.between(map, element, upper, key, keyLength);
            }
        }
        if (entered != null) {
            entered.accept(page);
        }
        int index = LeafPage.search(map, page, key, keyLength, estimate);
        return index < 0 ? NOT_FOUND : LeafPage.element(page, index);
    }

    /**
     * Loads a page's first elements together with its header, so that the processor waits for the
     * memory once instead of several times. Java has no prefetch instruction, but the processor
     * also overlaps loads that do not depend on each other.
     */
    static void prefetch(MemorySegment map, long page) {
        int sum = 0;
        for (int at = 0; at < PREFETCH_BYTES; at += CACHE_LINE_BYTES) {
            sum += map.get(Bytes.INT, page + at);
        }
        // The compiler would remove loads whose result nobody uses.
        if (sum == Integer.MIN_VALUE) {
            Thread.onSpinWait();
        }
    }

    static RuntimeException tooDeep(Pages pages, long offset) {
        return pages.corrupted(
                offset / pages.pageSize(),
                "tree of more than " + Pages.DEPTH_MAX + " levels: its pages form a cycle");
    }
}
