package dev.plinth.server.state.auth;

import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * An immutable map from names to values, in {@link AuthState#NAME_ORDER}. A changed map shares all
 * but O(log n) of its nodes with the original, so a change does not copy the map. It is an AVL
 * tree.
 */
final class PersistentMap<V> extends AbstractMap<String, V> {
    private static final class Node<V> {
        final String key;
        final V value;
        final @Nullable Node<V> left;
        final @Nullable Node<V> right;
        final int height;

        Node(String key, V value, @Nullable Node<V> left, @Nullable Node<V> right) {
            this.key = key;
            this.value = value;
            this.left = left;
            this.right = right;
            this.height = 1 + Math.max(heightOf(left), heightOf(right));
        }

        Node<V> over(@Nullable Node<V> newLeft, @Nullable Node<V> newRight) {
            return new Node<>(key, value, newLeft, newRight);
        }
    }

    private final @Nullable Node<V> root;
    private final int size;

    /** Creates an empty map. */
    PersistentMap() {
        this(/* root= */ null, /* size= */ 0);
    }

    private PersistentMap(@Nullable Node<V> root, int size) {
        this.root = root;
        this.size = size;
    }

    @Override
    public int size() {
        return size;
    }

    @Override
    public boolean containsKey(Object key) {
        return get(key) != null;
    }

    @Override
    public @Nullable V get(Object key) {
        Node<V> node = key instanceof String name ? find(name) : null;
        return node == null ? null : node.value;
    }

    /**
     * The map's own String object for a name, or the argument if it has none. Names may be long.
     */
    String sharedKey(String key) {
        Node<V> node = find(key);
        return node == null ? key : node.key;
    }

    private @Nullable Node<V> find(String key) {
        Node<V> node = root;
        while (node != null) {
            int order = AuthState.NAME_ORDER.compare(key, node.key);
            if (order == 0) {
                return node;
            }
            node = order < 0 ? node.left : node.right;
        }
        return null;
    }

    /** Returns a map in which the key has this value, or is missing if the value is null. */
    PersistentMap<V> with(String key, @Nullable V value) {
        int added = (value == null ? 0 : 1) - (containsKey(key) ? 1 : 0);
        return new PersistentMap<>(with(root, key, value), size + added);
    }

    private static <V> @Nullable Node<V> with(
            @Nullable Node<V> node, String key, @Nullable V value) {
        if (node == null) {
            return value == null
                    ? null
                    : new Node<>(key, value, /* left= */ null, /* right= */ null);
        }
        int order = AuthState.NAME_ORDER.compare(key, node.key);
        if (order < 0) {
            return balance(node, with(node.left, key, value), node.right);
        }
        if (order > 0) {
            return balance(node, node.left, with(node.right, key, value));
        }
        if (value != null) {
            return new Node<>(node.key, value, node.left, node.right);
        }
        Node<V> next = node.right;
        if (next == null) {
            return node.left;
        }
        while (next.left != null) {
            next = next.left;
        }
        return balance(next, node.left, with(node.right, next.key, /* value= */ null));
    }

    /** Joins the entry of {@code top} and two trees, whose heights may differ by 2. */
    private static <V> Node<V> balance(
            Node<V> top, @Nullable Node<V> left, @Nullable Node<V> right) {
        if (left != null && left.height > heightOf(right) + 1) {
            Node<V> inner = left.right;
            return inner != null && inner.height > heightOf(left.left)
                    ? inner.over(left.over(left.left, inner.left), top.over(inner.right, right))
                    : left.over(left.left, top.over(inner, right));
        }
        if (right != null && right.height > heightOf(left) + 1) {
            Node<V> inner = right.left;
            return inner != null && inner.height > heightOf(right.right)
                    ? inner.over(top.over(left, inner.left), right.over(inner.right, right.right))
                    : right.over(top.over(left, inner), right.right);
        }
        return top.over(left, right);
    }

    private static int heightOf(@Nullable Node<?> node) {
        return node == null ? 0 : node.height;
    }

    @Override
    public Set<Entry<String, V>> entrySet() {
        return new AbstractSet<>() {
            @Override
            public int size() {
                return size;
            }

            @Override
            public Iterator<Entry<String, V>> iterator() {
                List<Entry<String, V>> entries = new ArrayList<>(size);
                collect(root, entries);
                return List.copyOf(entries).iterator();
            }
        };
    }

    private static <V> void collect(@Nullable Node<V> node, List<Entry<String, V>> entries) {
        if (node != null) {
            collect(node.left, entries);
            entries.add(Map.entry(node.key, node.value));
            collect(node.right, entries);
        }
    }
}
