package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.error.DatabaseException;
import java.util.List;

/**
 * Merges B+tree nodes that became too small after deletions. The rules are bbolt's, so the same
 * deletions produce the same tree. A node is merged if it fills at most a quarter of a page (at the
 * default fill level) or has too few keys. It is merged with its left sibling, or with the right
 * one if it is the first child. The size of the result does not matter, because the commit's next
 * step, {@link Spill}, splits it again if necessary. An empty node is removed. A root branch with
 * one child is replaced by that child. Unless the file must equal bbolt's, a large sibling is left
 * alone: its copy would save at most a page, and a full disk has no room for it.
 *
 * <p>We visit nodes in key order. bbolt iterates over a hash map, so if a transaction has several
 * deletions, the shape of its tree varies from run to run.
 */
final class Rebalance {
    private final BucketTree tree;
    private final PageSink sink;
    private final long thresholdBytes;

    private Rebalance(BucketTree tree, PageSink sink) {
        this.tree = tree;
        this.sink = sink;
        this.thresholdBytes = (long) (tree.pages.pageSize() * tree.fillPercent()) / 2;
    }

    static void run(BucketTree tree, PageSink sink) {
        List<PageNode> nodes = tree.takeUnbalanced();
        if (nodes.isEmpty()) {
            return;
        }
        Rebalance rebalance = new Rebalance(tree, sink);
        // Most nodes are large enough, and sorting them would read all their pages again.
        nodes.removeIf(rebalance::markBalancedIfLargeEnough);
        nodes.sort(PageNode::compareKeysInParent);
        for (PageNode node : nodes) {
            if (!node.dropped) {
                rebalance.rebalanceNode(node);
            }
        }
    }

    /** Marks the node as balanced if it needs no merge. Returns whether it has done so. */
    private boolean markBalancedIfLargeEnough(PageNode node) {
        int tooFewKeys = node.isLeaf() ? 1 : 2;
        if (node.serializedBytes() <= thresholdBytes || node.count() <= tooFewKeys) {
            return false;
        }
        markBalanced(node);
        return true;
    }

    private static void markBalanced(PageNode node) {
        node.unbalanced = false;
        node.space.counters.rebalances++;
    }

    private void rebalanceNode(PageNode node) {
        if (!node.unbalanced || markBalancedIfLargeEnough(node)) {
            return;
        }
        markBalanced(node);
        PageNode parent = node.parent;
        if (parent == null) {
            collapseRoot(node);
        } else if (node.count() == 0) {
            int index = parent.indexOf(node);
            removeFrom(parent, index, node);
            rebalanceNode(parent);
        } else if (parent.count() > 1) {
            mergeWithSibling(parent, node);
            rebalanceNode(parent);
        }
    }

    private void collapseRoot(PageNode node) {
        if (!node.isLeaf() && node.count() == 1) {
            if (!tryReadChild(tree, node, 0)) {
                return;
            }
            PageNode child = node.readChild(0);
            node.replaceWithOnlyChild(child);
            drop(child, sink);
        }
    }

    private void mergeWithSibling(PageNode parent, PageNode node) {
        int index = parent.indexOf(node);
        int leftIndex = index == 0 ? 0 : index - 1;
        if (!tryReadChild(tree, parent, index == 0 ? 1 : leftIndex)) {
            return;
        }
        PageNode left = parent.readChild(leftIndex);
        PageNode right = parent.readChild(leftIndex + 1);
        if (left.isLeaf() != right.isLeaf()) {
            throw tree.pages.corrupted(right.page, "leaf and branch are siblings");
        }
        left.mergeFrom(right);
        removeFrom(parent, leftIndex + 1, right);
    }

    /**
     * Loads a child, and returns false if it is damaged or large. The caller then skips the merge,
     * because a small node is harmless and no reason to fail the commit. If the file has no
     * checksums, damage makes this method throw instead.
     */
    static boolean tryReadChild(BucketTree tree, PageNode parent, int index) {
        try {
            if (!tree.space().followsBbolt && parent.isLargeUnloadedLeaf(index)) {
                return false;
            }
            var _ = parent.readChild(index);
            return true;
        } catch (DatabaseException.Corrupted e) {
            if (!tree.pages.hasChecksums()) {
                throw e;
            }
            return false;
        }
    }

    private void removeFrom(PageNode parent, int index, PageNode child) {
        parent.remove(index);
        parent.unbalanced = true;
        drop(child, sink);
    }

    /** Discards a node that is empty or whose elements were moved to another node. */
    static void drop(PageNode node, PageSink sink) {
        node.dropped = true;
        if (node.page != 0) {
            sink.free(node.page, node.pageCount);
            node.page = 0;
        }
    }
}
