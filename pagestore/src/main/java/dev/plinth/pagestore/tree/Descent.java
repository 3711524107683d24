package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * Searches a bucket's B+tree for a key that a write transaction is about to put or delete. A write
 * transaction reuses one object.
 *
 * <p>To change a page, a transaction <em>loads</em> it as a {@link PageNode}, and the commit writes
 * every loaded node. The search loads nothing, because the caller may find that there is nothing to
 * change. It remembers its path instead, so that {@link #loadLeaf} needs no second search.
 */
final class Descent {
    private static final long NO_ELEMENT = -1;

    /**
     * The child that was chosen in each branch, from {@link #deepestLoadedNode} or the root
     * downwards.
     */
    private final int[] path = new int[Pages.DEPTH_MAX];

    /** Number of entries of {@link #path} that are in use. */
    private int pathLength;

    /** The lowest page on the path that is loaded as a node; null if the root is not loaded. */
    private @Nullable PageNode deepestLoadedNode;

    private int index;
    private boolean isBucket;
    private boolean isLastLeaf;

    /** Finds a key, or the place where it belongs. */
    void search(BucketTree tree, byte[] key, int keyLength) {
        tree.space().counters.descents++;
        pathLength = 0;
        isLastLeaf = true;
        PageNode node = tree.loadedRoot();
        deepestLoadedNode = node;
        Pages pages = tree.pages;
        MemorySegment map = pages.map();
        // The branch element that has the first key after the current page, if it is known. It is
        // the upper bound for estimating the key's position in that page.
        long upperBoundElement = NO_ELEMENT;
        boolean usesEstimates = KeyPositionEstimate.isUsefulFor(key, keyLength);
        float estimatedPosition = KeyPositionEstimate.NONE;
        // The offset of the current page in the mapping; CHANGED if the page's node has changed, so
        // that the mapping is out of date.
        long pageOffset = node == null ? tree.rootOffset() : node.unchangedPageOffset();
        // Descend to the leaf. "node" is null once the search has left the loaded nodes. A branch
        // is searched in the mapping, unless its node has changed.
        for (int depth = 1;
                node == null ? !PageHeader.isLeaf(map, pageOffset) : !node.isLeaf();
                depth++) {
            if (depth == Pages.DEPTH_MAX) {
                throw TreeSearch.tooDeep(pages, pageOffset);
            }
            int childIndex;
            long element = NO_ELEMENT;
            if (node != null && pageOffset == PageNode.CHANGED) {
                childIndex = node.searchChild(key, keyLength);
                isLastLeaf &= childIndex == node.count() - 1;
                upperBoundElement = NO_ELEMENT;
            } else {
                childIndex = BranchPage.search(map, pageOffset, key, keyLength, estimatedPosition);
                element = BranchPage.element(pageOffset, childIndex);
                if (childIndex + 1 < PageHeader.count(map, pageOffset)) {
                    isLastLeaf = false;
                    upperBoundElement = element + Elements.SIZE;
                }
            }
            PageNode next = node == null ? null : node.childNode(childIndex);
            if (next == null) {
                path[pathLength++] = childIndex;
                pageOffset =
                        pages.locate(
                                node == null
                                        ? BranchPage.child(map, element)
                                        : node.childPage(childIndex));
            } else {
                deepestLoadedNode = next;
                pageOffset = next.unchangedPageOffset();
            }
            node = next;
            if (pageOffset != PageNode.CHANGED) {
                Prefetch.pageStart(map, pageOffset);
            }
            estimatedPosition =
                    usesEstimates && upperBoundElement != NO_ELEMENT
                            ? KeyPositionEstimate.fractionBetween(
                                    map, element, upperBoundElement, key, keyLength)
                            : KeyPositionEstimate.NONE;
        }
        if (node != null) {
            setResult(node, node.search(key, keyLength));
        } else {
            index = LeafPage.search(map, pageOffset, key, keyLength, estimatedPosition);
            isBucket = index >= 0 && LeafPage.isBucket(map, LeafPage.element(pageOffset, index));
        }
    }

    /** Takes the end of the tree's last leaf as the result, without a search. */
    void skipToEnd(PageNode lastLeaf) {
        pathLength = 0;
        isLastLeaf = true;
        setResult(lastLeaf, -lastLeaf.count() - 1);
    }

    private void setResult(PageNode leaf, int found) {
        deepestLoadedNode = leaf;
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
    PageNode loadLeaf(BucketTree tree) {
        PageNode node = deepestLoadedNode == null ? tree.loadRoot() : deepestLoadedNode;
        for (int i = 0; i < pathLength; i++) {
            node = node.readChild(path[i]);
        }
        return node;
    }
}
