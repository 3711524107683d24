package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * The search for a key that is about to change. It loads no node, because the commit writes every
 * loaded node, and the caller may find that there is nothing to change. It remembers its path
 * instead, so that {@link #load} needs no second search. A write transaction reuses one object.
 */
final class Descent {
    /** The child that was chosen in each branch, from {@link #lastNode} or the root downwards. */
    private final int[] path = new int[Pages.DEPTH_MAX];

    private int steps;

    /** The lowest node on the path; null if the root is not loaded. */
    private @Nullable PageNode lastNode;

    private int index;
    private boolean isBucket;
    private boolean isLastLeaf;

    /** Finds a key, or the place where it belongs. */
    void search(BucketTree tree, byte[] key, int keyLength) {
        tree.space().counters.descents++;
        steps = 0;
        isLastLeaf = true;
        PageNode node = tree.root();
        lastNode = node;
        if (node == null) {
            searchPages(tree.pages, tree.rootOffset(), 0, key, keyLength);
            return;
        }
        for (int depth = 1; !node.isLeaf(); depth++) {
            int child = node.searchChild(key, keyLength);
            isLastLeaf &= child == node.count() - 1;
            PageNode next = node.childNode(child);
            if (next == null) {
                lastNode = node;
                path[steps++] = child;
                long page = tree.pages.locate(node.child(child));
                searchPages(tree.pages, page, depth, key, keyLength);
                return;
            }
            node = next;
        }
        foundIn(node, node.search(key, keyLength));
    }

    private void searchPages(Pages pages, long offset, int depth, byte[] key, int keyLength) {
        MemorySegment map = pages.map();
        long page = offset;
        for (int level = depth; !PageHeader.isLeaf(map, page); level++) {
            if (level >= Pages.DEPTH_MAX) {
                throw TreeSearch.tooDeep(pages, page);
            }
            int child = BranchPage.search(map, page, key, keyLength);
            isLastLeaf &= child == PageHeader.count(map, page) - 1;
            path[steps++] = child;
            page = pages.locate(BranchPage.child(map, BranchPage.element(page, child)));
        }
        index = LeafPage.search(map, page, key, keyLength);
        isBucket = index >= 0 && LeafPage.isBucket(map, LeafPage.element(page, index));
    }

    /** Takes the end of the tree's last leaf as the result, without a search. */
    void skipToEnd(PageNode lastLeaf) {
        steps = 0;
        isLastLeaf = true;
        foundIn(lastLeaf, -lastLeaf.count() - 1);
    }

    private void foundIn(PageNode leaf, int found) {
        lastNode = leaf;
        index = found;
        isBucket = found >= 0 && leaf.isBucket(found);
    }

    /** The key's index in its leaf, or {@code -(insertion point) - 1} if it does not exist. */
    int index() {
        return index;
    }

    /** Whether the key exists and is the name of a bucket. */
    boolean isBucket() {
        return isBucket;
    }

    /** Whether no leaf of the tree comes after the key's. */
    boolean isLastLeaf() {
        return isLastLeaf;
    }

    /** Loads the pages on the path as nodes, and returns the leaf. */
    PageNode load(BucketTree tree) {
        PageNode node = lastNode == null ? tree.rootNode() : lastNode;
        for (int i = 0; i < steps; i++) {
            node = node.readChild(path[i]);
        }
        return node;
    }
}
