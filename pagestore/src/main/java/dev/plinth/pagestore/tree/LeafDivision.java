package dev.plinth.pagestore.tree;

import java.util.ArrayList;
import java.util.List;

/**
 * Keeps the changes of a large leaf cheap. Only the commit splits nodes into pages, so a leaf can
 * get millions of elements, and each insertion or removal would move those after it.
 *
 * <p>Such a leaf becomes the root of a small B+tree of <em>parts</em>, which are nodes without a
 * page. Searches and cursors treat them like any other nodes. The commit first joins the parts to
 * one leaf again, so the pages that it writes do not depend on the division.
 */
final class LeafDivision {
    /** A leaf is divided when a change has moved more of its elements than this. */
    static final int MOVES_MAX = 256;

    private static final int PART_ELEMENTS = MOVES_MAX / 2;

    /** The leaves that are branches until {@link #joinAll}. */
    private final List<PageNode> divided = new ArrayList<>();

    /** Divides a node of more than {@link #MOVES_MAX} elements, and its parents as needed. */
    void divide(PageNode node) {
        PageNode part = node;
        if (!node.isPart) {
            if (node.isLeaf()) {
                divided.add(node);
            }
            part = node.moveContentToOnlyChild();
        }
        PageNode parent = part.divideIntoSiblings(PART_ELEMENTS);
        if (parent.count() > MOVES_MAX) {
            divide(parent);
        }
    }

    /** Makes each divided leaf a single node again. */
    void joinAll() {
        for (PageNode node : divided) {
            PageNode joined = PageNode.empty(node.space, /* leaf= */ true);
            appendLeaves(node, joined);
            node.replaceWithOnlyChild(joined);
        }
        divided.clear();
    }

    private static void appendLeaves(PageNode node, PageNode joined) {
        if (node.isLeaf()) {
            joined.mergeFrom(node);
            return;
        }
        for (int i = 0; i < node.count(); i++) {
            appendLeaves(node.readChild(i), joined);
        }
    }
}
