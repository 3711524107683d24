package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.util.function.LongPredicate;

/**
 * Moves or repacks a tree's pages without changing its content, for {@code OnlineShrink}. For use
 * within a write transaction, on its thread.
 */
public final class Rearrangement {
    private final BucketTree tree;
    private final Pages pages;

    public Rearrangement(BucketTree tree) {
        this.tree = tree;
        this.pages = tree.pages;
    }

    /**
     * Makes the commit move pages out of the file's tail, as far as they are on the path from the
     * root to {@code key}. It is enough to load them as nodes, because the commit writes every
     * loaded node to new pages.
     *
     * @param tailStart the first page of the file's tail, which is to be emptied
     * @param fitsBeforeTail whether there is room for this many adjacent pages before the tail
     * @return number of pages that will move
     */
    public long relocate(byte[] key, long tailStart, LongPredicate fitsBeforeTail) {
        if (tree.isInline()) {
            return 0;
        }
        int depth = deepestLevelInTail(tailStart, key);
        if (depth < 0) {
            return 0;
        }
        long moved = 0;
        PageNode node = tree.loadedRoot();
        if (node == null) {
            if (!fitsBeforeTail.test(pages.runLength(pages.locate(tree.rootPage())))) {
                return 0;
            }
            node = tree.loadRoot();
            moved += node.page >= tailStart ? node.pageCount : 0;
        }
        for (int level = 0; level < depth && !node.isLeaf(); level++) {
            int index = node.searchChild(key, key.length);
            boolean wasLoaded = node.childNode(index) != null;
            if (!wasLoaded
                    && !fitsBeforeTail.test(pages.runLength(pages.locate(node.childPage(index))))) {
                break;
            }
            node = node.readChild(index);
            moved += !wasLoaded && node.page >= tailStart ? node.pageCount : 0;
        }
        tree.invalidateCursors();
        return moved;
    }

    /**
     * Makes the commit merge adjacent leaves and split the result by the fill percentage. Does
     * nothing if the leaves no longer exist or are already being changed.
     *
     * @param key a key in the first leaf
     * @param leaves how many leaves; at least 2
     * @return number of leaves that will be rewritten
     */
    public long mergeLeaves(byte[] key, int leaves, PageSink sink) {
        if (tree.isInline() || tree.loadRoot().isLeaf()) {
            return 0;
        }
        PageNode parent = tree.loadRoot();
        int index = parent.searchChild(key, key.length);
        // Descend to the parent of the key's leaf.
        for (int depth = 0; !isUnchangedLeaf(parent, index); depth++) {
            PageNode child = parent.childNode(index);
            if (child != null && child.isLeaf()) {
                return 0;
            }
            if (depth > Pages.DEPTH_MAX) {
                throw TreeSearch.tooDeep(pages, parent.page * pages.pageSize());
            }
            parent = parent.readChild(index);
            index = parent.searchChild(key, key.length);
        }
        for (int i = index; i < index + leaves; i++) {
            if (i >= parent.count() || !isUnchangedLeaf(parent, i)) {
                return 0;
            }
        }
        PageNode left = parent.readChild(index);
        for (int i = 1; i < leaves; i++) {
            PageNode right = parent.readChild(index + 1);
            left.mergeFrom(right);
            parent.remove(index + 1);
            Rebalance.drop(right, sink);
        }
        tree.setUnbalanced(parent);
        tree.invalidateCursors();
        return leaves;
    }

    private boolean isUnchangedLeaf(PageNode parent, int index) {
        return parent.childNode(index) == null
                && PageHeader.isLeaf(pages.map(), pages.locate(parent.childPage(index)));
    }

    /**
     * Follows the path from the root (level 0) to the key. Returns the deepest level whose page is
     * in the file's tail; -1 if there is none.
     */
    private int deepestLevelInTail(long tailStart, byte[] key) {
        MemorySegment map = pages.map();
        int deepest = -1;
        long page = tree.rootPage();
        for (int level = 0; level <= Pages.DEPTH_MAX; level++) {
            if (page >= tailStart) {
                deepest = level;
            }
            long offset = pages.locate(page);
            if (PageHeader.isLeaf(map, offset)) {
                return deepest;
            }
            int index = BranchPage.search(map, offset, key, key.length);
            page = BranchPage.child(map, BranchPage.element(offset, index));
        }
        throw TreeSearch.tooDeep(pages, page * pages.pageSize());
    }
}
