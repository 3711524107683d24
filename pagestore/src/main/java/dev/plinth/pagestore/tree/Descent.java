package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * Searches a bucket's B+tree for a key that a write transaction is about to put or delete. It loads
 * no page as a {@link PageNode}, because the commit writes every loaded node, and the caller may
 * find that there is nothing to change. It remembers its path instead, so that {@link #load} needs
 * no second search. A write transaction reuses one object.
 */
final class Descent {
    private static final long NO_ELEMENT = -1;

    /** The child that was chosen in each branch, from {@link #lastNode} or the root downwards. */
    private final int[] path = new int[Pages.DEPTH_MAX];

    /** Number of entries of {@link #path} that are in use. */
    private int steps;

    /** The lowest page on the path that is loaded as a node; null if the root is not loaded. */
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
        Pages pages = tree.pages;
        MemorySegment map = pages.map();
        // The branch element that has the first key after the current page, if it is known. It is
        // the upper bound for estimating the key's position in that page.
        long upper = NO_ELEMENT;
        boolean usesEstimates = KeyEstimate.suits(key, keyLength);
        float estimate = KeyEstimate.NONE;
        // The offset of the current page in the mapping, or CHANGED if only its node has the
        // current elements.
        long page = node == null ? tree.rootOffset() : node.unchangedPage();
        for (int depth = 1;
                node == null ? !PageHeader.isLeaf(map, page) : !node.isLeaf();
                depth++) {
            if (depth == Pages.DEPTH_MAX) {
                throw TreeSearch.tooDeep(pages, page);
            }
            int child;
            long element = NO_ELEMENT;
            if (node != null && page == PageNode.CHANGED) {
                child = node.searchChild(key, keyLength);
                isLastLeaf &= child == node.count() - 1;
                upper = NO_ELEMENT;
            } else {
                child = BranchPage.search(map, page, key, keyLength, estimate);
                element = BranchPage.element(page, child);
                if (child + 1 < PageHeader.count(map, page)) {
                    isLastLeaf = false;
                    upper = element + Elements.SIZE;
                }
            }
            PageNode next = node == null ? null : node.childNode(child);
            if (next == null) {
                path[steps++] = child;
                page =
                        pages.locate(
                                node == null ? BranchPage.child(map, element) : node.child(child));
            } else {
                lastNode = next;
                page = next.unchangedPage();
            }
            node = next;
            if (page != PageNode.CHANGED) {
                TreeSearch.prefetch(map, page);
            }
            estimate =
                    usesEstimates && upper != NO_ELEMENT
                            ? KeyEstimate.between(map, element, upper, key, keyLength)
                            : KeyEstimate.NONE;
        }
        if (node != null) {
            foundIn(node, node.search(key, keyLength));
        } else {
            index = LeafPage.search(map, page, key, keyLength, estimate);
            isBucket = index >= 0 && LeafPage.isBucket(map, LeafPage.element(page, index));
        }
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

    /** Whether no leaf of the tree comes after the key's leaf. */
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
