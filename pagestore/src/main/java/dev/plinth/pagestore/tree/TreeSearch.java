package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;

/**
 * Finds keys in the committed pages of a tree. Allocates nothing; any thread.
 *
 * <p>Each level costs a bit test and a binary search. Pages are only validated on their first use.
 */
public final class TreeSearch {
    public static final long NOT_FOUND = -1;

    private TreeSearch() {}

    /**
     * Finds a key.
     *
     * @param offset where the root page starts in the mapping
     * @return the offset of the leaf element with this key, or {@link #NOT_FOUND}
     */
    public static long find(Pages pages, long offset, byte[] key, int keyLength) {
        return findInLeaf(pages, findLeaf(pages, offset, key, keyLength), key, keyLength);
    }

    /** Like {@link #find}, with the offset that {@link #findLeaf} has returned. */
    public static long findInLeaf(Pages pages, long leaf, byte[] key, int keyLength) {
        int index = LeafPage.search(pages.map(), leaf, key, keyLength);
        return index < 0 ? NOT_FOUND : LeafPage.element(leaf, index);
    }

    /** The offset of the leaf that has the key if any has. */
    static long findLeaf(Pages pages, long offset, byte[] key, int keyLength) {
        MemorySegment map = pages.map();
        long page = offset;
        for (int depth = 0; depth < Pages.DEPTH_MAX; depth++) {
            if (PageHeader.isLeaf(map, page)) {
                return page;
            }
            int index = BranchPage.search(map, page, key, keyLength);
            page = pages.locate(BranchPage.child(map, BranchPage.element(page, index)));
        }
        throw tooDeep(pages, page);
    }

    static RuntimeException tooDeep(Pages pages, long offset) {
        return pages.corrupted(
                offset / pages.pageSize(),
                "tree of more than " + Pages.DEPTH_MAX + " levels: its pages form a cycle");
    }
}
