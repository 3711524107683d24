package dev.plinth.server.state.auth;

import com.google.protobuf.ByteString;
import dev.plinth.server.key.KeyBytes;
import java.util.List;

/**
 * The key intervals that a user may read or write, from all their permissions.
 *
 * <p>This class uses the same interval tree as etcd: a red-black tree sorted by the start of the
 * intervals, filled in the order of the permissions, in which each node stores the highest end
 * below it.
 *
 * <p>The reason is that a request may name an interval that ends before it begins. For such an
 * interval, the result of etcd's permission check depends on which nodes its search visits. The
 * interval contains no keys, but it may be in a transaction with puts. If the members' results
 * differed, one would execute those puts and another would reject them.
 *
 * <p>Immutable after creation. A check takes O(log n) time, plus the overlapping intervals.
 */
final class KeyRanges {
    /**
     * An interval from {@code begin} (inclusive) to {@code end} (exclusive). An empty {@code end}
     * means that it has no end.
     */
    record Range(ByteString begin, ByteString end) {
        /** The interval in a request or permission. */
        static Range of(ByteString key, ByteString rangeEnd) {
            if (rangeEnd.isEmpty()) {
                return new Range(key, key.concat(KeyBytes.ZERO));
            }
            return new Range(key, rangeEnd.equals(KeyBytes.ZERO) ? ByteString.EMPTY : rangeEnd);
        }

        /** Negative if this interval is before the other one, 0 if they overlap. */
        int compareTo(Range other) {
            if (compare(begin, other.begin) < 0 && compare(end, other.begin) <= 0) {
                return -1;
            }
            return compare(begin, other.end) >= 0 ? 1 : 0;
        }
    }

    private static final class Node {
        final Range range;
        ByteString largestEnd;
        Node parent;
        Node left;
        Node right;
        boolean isRed;

        /**
         * Creates a node whose links point to itself. They stay so only in the sentinel {@code
         * nil}; {@code insert} sets those of all other nodes.
         */
        Node(Range range) {
            this.range = range;
            this.largestEnd = range.end();
            this.parent = this;
            this.left = this;
            this.right = this;
        }
    }

    /** The sentinel that takes the place of missing nodes: children, and the root's parent. */
    private final Node nil = new Node(new Range(ByteString.EMPTY, ByteString.EMPTY));

    private Node root = nil;

    private KeyRanges() {}

    /**
     * Builds the tree. The order of the intervals matters, because it determines the shape of the
     * tree.
     */
    static KeyRanges of(List<Range> ranges) {
        KeyRanges tree = new KeyRanges();
        ranges.forEach(tree::insert);
        tree.computeLargestEnds(tree.root);
        return tree;
    }

    /**
     * Compares two keys. The empty key sorts after all others, whether it is the begin or the end
     * of an interval.
     */
    private static int compare(ByteString a, ByteString b) {
        if (a.isEmpty() || b.isEmpty()) {
            return Boolean.compare(a.isEmpty(), b.isEmpty());
        }
        return ByteString.unsignedLexicographicalComparator().compare(a, b);
    }

    // --- queries ---

    /** Whether any interval contains the key. */
    boolean contains(ByteString key) {
        Range point = Range.of(key, ByteString.EMPTY);
        Node at = root;
        while (at != nil && point.compareTo(at.range) != 0) {
            boolean isLeft = at.left != nil && compare(at.left.largestEnd, key) > 0;
            at = isLeft ? at.left : at.right;
        }
        return at != nil;
    }

    /**
     * Whether the intervals cover the given one, possibly several of them together without a gap.
     */
    boolean covers(Range wanted) {
        Cover cover = new Cover();
        collect(root, wanted, cover);
        return cover.contains(wanted);
    }

    /**
     * The union of the intervals that overlap the wanted one. They must be added in the order of
     * their start keys.
     */
    private static final class Cover {
        private ByteString begin = ByteString.EMPTY;
        private ByteString end = ByteString.EMPTY;
        private boolean isEmpty = true;
        private boolean hasGap;

        void add(Range range) {
            if (isEmpty) {
                isEmpty = false;
                begin = range.begin();
                end = range.end();
            } else if (compare(end, range.begin()) < 0) {
                hasGap = true;
            } else if (compare(range.end(), end) > 0) {
                end = range.end();
            }
        }

        boolean contains(Range wanted) {
            return !isEmpty
                    && !hasGap
                    && compare(end, wanted.end()) >= 0
                    && compare(begin, wanted.begin()) <= 0;
        }
    }

    /**
     * Adds to {@code cover} the intervals in the subtree {@code at} that overlap {@code wanted}, in
     * order.
     */
    private void collect(Node at, Range wanted, Cover cover) {
        if (at == nil || cover.hasGap) {
            return;
        }
        int side = wanted.compareTo(at.range);
        if (side < 0) {
            collect(at.left, wanted, cover);
            return;
        }
        // The wanted interval lies after this node's. Skip the subtree unless its largest end
        // reaches the wanted interval.
        if (side > 0 && new Range(at.range.begin(), at.largestEnd).compareTo(wanted) != 0) {
            return;
        }
        collect(at.left, wanted, cover);
        if (side == 0) {
            cover.add(at.range);
        }
        collect(at.right, wanted, cover);
    }

    // --- construction: a standard insertion into a red-black tree ---

    private void insert(Range range) {
        Node added = new Node(range);
        added.left = nil;
        added.right = nil;
        added.isRed = true;
        Node parent = nil;
        for (Node at = root; at != nil; at = isBefore(added, at) ? at.left : at.right) {
            parent = at;
        }
        added.parent = parent;
        if (parent == nil) {
            root = added;
        } else if (isBefore(added, parent)) {
            parent.left = added;
        } else {
            parent.right = added;
        }
        balance(added);
    }

    private static boolean isBefore(Node a, Node b) {
        return compare(a.range.begin(), b.range.begin()) < 0;
    }

    private void balance(Node added) {
        Node node = added;
        while (node.parent.isRed) {
            Node parent = node.parent;
            Node grandparent = parent.parent;
            boolean isLeft = parent == grandparent.left;
            Node uncle = isLeft ? grandparent.right : grandparent.left;
            if (uncle.isRed) {
                parent.isRed = false;
                uncle.isRed = false;
                grandparent.isRed = true;
                node = grandparent;
                continue;
            }
            if (node == (isLeft ? parent.right : parent.left)) {
                rotate(parent, isLeft);
                parent = node;
                node = isLeft ? node.left : node.right;
            }
            parent.isRed = false;
            grandparent.isRed = true;
            rotate(grandparent, !isLeft);
        }
        root.isRed = false;
    }

    /** Rotates a node to the left or right. Its child on the other side takes its place. */
    private void rotate(Node node, boolean toLeft) {
        Node child = toLeft ? node.right : node.left;
        Node moved = toLeft ? child.left : child.right;
        if (moved != nil) {
            moved.parent = node;
        }
        child.parent = node.parent;
        if (node == root) {
            root = child;
        } else if (node == node.parent.left) {
            node.parent.left = child;
        } else {
            node.parent.right = child;
        }
        node.parent = child;
        if (toLeft) {
            node.right = moved;
            child.left = node;
        } else {
            node.left = moved;
            child.right = node;
        }
    }

    private void computeLargestEnds(Node at) {
        if (at == nil) {
            return;
        }
        for (Node child : List.of(at.left, at.right)) {
            computeLargestEnds(child);
            if (child != nil && compare(child.largestEnd, at.largestEnd) > 0) {
                at.largestEnd = child.largestEnd;
            }
        }
    }
}
