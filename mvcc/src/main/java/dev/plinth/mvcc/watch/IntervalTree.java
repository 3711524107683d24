package dev.plinth.mvcc.watch;

import java.util.Arrays;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the range watchers whose interval contains a key. It holds distinct intervals [low, high),
 * each with a group of watchers. An empty high means no end.
 *
 * <p>This is an AVL tree, sorted by (low, high), so no order of insertion can make it deep. Each
 * node stores the greatest upper end in its subtree, including its own, so a search can skip
 * intervals that end before the key. Guarded by the lock of {@link WatchHub}.
 */
final class IntervalTree {

    private static final class Node {
        final byte[] low;
        final byte[] high;
        final WatcherGroup group;
        int height = 1;
        byte[] greatestHigh;
        @Nullable Node left;
        @Nullable Node right;

        Node(WatcherGroup group, byte[] high) {
            this.low = group.key;
            this.high = high;
            this.group = group;
            this.greatestHigh = high;
        }

        /** Computes the height and the greatest end again, after the children have changed. */
        void update() {
            height = 1 + Math.max(heightOf(left), heightOf(right));
            byte[] greatest = high;
            Node leftChild = left;
            if (leftChild != null && compareHigh(leftChild.greatestHigh, greatest) > 0) {
                greatest = leftChild.greatestHigh;
            }
            Node rightChild = right;
            if (rightChild != null && compareHigh(rightChild.greatestHigh, greatest) > 0) {
                greatest = rightChild.greatestHigh;
            }
            greatestHigh = greatest;
        }
    }

    private @Nullable Node root;

    /** Adds the interval from the group's key to {@code high}. It must not be in the tree yet. */
    void add(WatcherGroup group, byte[] high) {
        root = insert(root, new Node(group, high));
    }

    int height() {
        return heightOf(root);
    }

    void remove(byte[] low, byte[] high) {
        root = remove(root, low, high);
    }

    @Nullable WatcherGroup find(byte[] low, byte[] high) {
        Node node = root;
        while (node != null) {
            int order = compare(low, high, node);
            if (order == 0) {
                return node.group;
            }
            node = order < 0 ? node.left : node.right;
        }
        return null;
    }

    /** Calls the visitor with the group of each interval that contains the key. */
    void forEachContaining(byte[] key, Consumer<WatcherGroup> visitor) {
        forEachContaining(root, key, visitor);
    }

    void forEach(Consumer<WatcherGroup> visitor) {
        forEach(root, visitor);
    }

    private static void forEach(@Nullable Node node, Consumer<WatcherGroup> visitor) {
        if (node != null) {
            forEach(node.left, visitor);
            visitor.accept(node.group);
            forEach(node.right, visitor);
        }
    }

    /** Whether any interval contains the key. */
    boolean contains(byte[] key) {
        return contains(root, key);
    }

    private static void forEachContaining(
            @Nullable Node node, byte[] key, Consumer<WatcherGroup> visitor) {
        if (node == null || endsBefore(node.greatestHigh, key)) {
            return;
        }
        forEachContaining(node.left, key, visitor);
        if (Arrays.compareUnsigned(node.low, key) <= 0) {
            if (!endsBefore(node.high, key)) {
                visitor.accept(node.group);
            }
            forEachContaining(node.right, key, visitor);
        }
    }

    private static boolean contains(@Nullable Node node, byte[] key) {
        if (node == null || endsBefore(node.greatestHigh, key)) {
            return false;
        }
        if (contains(node.left, key)) {
            return true;
        }
        return Arrays.compareUnsigned(node.low, key) <= 0
                && (!endsBefore(node.high, key) || contains(node.right, key));
    }

    private static Node insert(@Nullable Node node, Node added) {
        if (node == null) {
            return added;
        }
        if (compare(added.low, added.high, node) < 0) {
            node.left = insert(node.left, added);
        } else {
            node.right = insert(node.right, added);
        }
        return balance(node);
    }

    private static @Nullable Node remove(@Nullable Node node, byte[] low, byte[] high) {
        if (node == null) {
            return null;
        }
        int order = compare(low, high, node);
        if (order == 0) {
            return merge(node.left, node.right);
        }
        if (order < 0) {
            node.left = remove(node.left, low, high);
        } else {
            node.right = remove(node.right, low, high);
        }
        return balance(node);
    }

    private static @Nullable Node merge(@Nullable Node left, @Nullable Node right) {
        if (right == null) {
            return left;
        }
        Node first = right;
        while (first.left != null) {
            first = first.left;
        }
        first.right = remove(right, first.low, first.high);
        first.left = left;
        return balance(first);
    }

    private static int heightOf(@Nullable Node node) {
        return node == null ? 0 : node.height;
    }

    /** Returns the node that takes the place of one whose children may differ in height by 2. */
    private static Node balance(Node node) {
        Node left = node.left;
        Node right = node.right;
        if (left != null && left.height > heightOf(right) + 1) {
            Node inner = left.right;
            boolean isInnerHigher = inner != null && inner.height > heightOf(left.left);
            return rotateRight(
                    node, isInnerHigher ? rotateLeft(left, Objects.requireNonNull(inner)) : left);
        }
        if (right != null && right.height > heightOf(left) + 1) {
            Node inner = right.left;
            boolean isInnerHigher = inner != null && inner.height > heightOf(right.right);
            return rotateLeft(
                    node,
                    isInnerHigher ? rotateRight(right, Objects.requireNonNull(inner)) : right);
        }
        node.update();
        return node;
    }

    private static Node rotateRight(Node node, Node left) {
        node.left = left.right;
        left.right = node;
        node.update();
        left.update();
        return left;
    }

    private static Node rotateLeft(Node node, Node right) {
        node.right = right.left;
        right.left = node;
        node.update();
        right.update();
        return right;
    }

    private static int compare(byte[] low, byte[] high, Node node) {
        int byLow = Arrays.compareUnsigned(low, node.low);
        return byLow != 0 ? byLow : compareHigh(high, node.high);
    }

    /** Compares two upper ends. An empty one means no end, and is greater than any other. */
    private static int compareHigh(byte[] a, byte[] b) {
        if (a.length == 0 || b.length == 0) {
            return Boolean.compare(a.length == 0, b.length == 0);
        }
        return Arrays.compareUnsigned(a, b);
    }

    private static boolean endsBefore(byte[] high, byte[] key) {
        return high.length != 0 && Arrays.compareUnsigned(high, key) <= 0;
    }
}
