package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A page being modified. The elements are in parallel arrays. Keys and values stay where they are:
 * in the mapping if they were read, in the transaction's {@link ByteArena} if they are new. So
 * loading a page copies no keys or values, and a put copies its bytes once, or leaves the value in
 * its source.
 *
 * <pre>
 *  element i     leaf                                branch
 *  places[i]     key, directly followed by value     key
 *  sizes[i]      two flags | key size | value size   key size
 *  children[i]   -                                   page id of the child
 *  nodes[i]      -                                   the child's node, if it is loaded
 * </pre>
 */
final class PageNode {
    private static final int SIZE_BITS = 31;
    private static final long SIZE_MASK = (1L << SIZE_BITS) - 1;
    private static final long BUCKET_BIT = 1L << (2 * SIZE_BITS);
    private static final long IN_SOURCE_BIT = BUCKET_BIT << 1;
    private static final long[] NO_CHILDREN = new long[0];
    private static final @Nullable PageNode[] NO_NODES = new @Nullable PageNode[0];
    private static final int FIRST_CAPACITY = 8;

    final NodeSpace space;
    @Nullable PageNode parent;
    private boolean leaf;
    private int count;
    private long[] places;
    private long[] sizes;
    private long[] children;
    private @Nullable PageNode[] nodes;
    private long dataBytes;

    /** The committed page that this node replaces; 0 if there is none. */
    long page;

    /** Number of pages that it takes, including overflow pages. */
    long pages;

    /** The key under which the parent lists this node: its first key when it was loaded. */
    private long nameInParent;

    private int nameInParentSize;

    /** An element was deleted, so the commit must check whether the node is too small. */
    boolean unbalanced;

    /** The node was merged into a sibling or removed from its parent. */
    boolean dropped;

    private PageNode(NodeSpace space, boolean leaf, int capacity) {
        this.space = space;
        this.leaf = leaf;
        this.places = new long[capacity];
        this.sizes = new long[capacity];
        this.children = leaf ? NO_CHILDREN : new long[capacity];
        this.nodes = leaf ? NO_NODES : new @Nullable PageNode[capacity];
    }

    static PageNode empty(NodeSpace space, boolean leaf) {
        return new PageNode(space, leaf, FIRST_CAPACITY);
    }

    /**
     * Loads the page at an offset in the mapping.
     *
     * @param page its id; 0 for an inline bucket
     */
    static PageNode read(NodeSpace space, long page, long offset, @Nullable PageNode parent) {
        MemorySegment map = space.pages.map();
        boolean leaf = PageHeader.isLeaf(map, offset);
        int count = PageHeader.count(map, offset);
        PageNode node = new PageNode(space, leaf, count + 2);
        node.parent = parent;
        node.page = page;
        node.pages = page == 0 ? 0 : PageHeader.overflow(map, offset) + 1;
        node.count = count;
        for (int i = 0; i < count; i++) {
            if (leaf) {
                long element = LeafPage.element(offset, i);
                int keySize = LeafPage.keySize(map, element);
                int valueSize = LeafPage.valueSize(map, element);
                node.places[i] = LeafPage.keyOffset(map, element);
                node.sizes[i] = pack(LeafPage.isBucket(map, element), keySize, valueSize);
                node.dataBytes += (long) keySize + valueSize;
            } else {
                long element = BranchPage.element(offset, i);
                int keySize = BranchPage.keySize(map, element);
                node.places[i] = BranchPage.keyOffset(map, element);
                node.sizes[i] = pack(false, keySize, 0);
                node.children[i] = BranchPage.child(map, element);
                node.dataBytes += keySize;
            }
        }
        if (count > 0) {
            node.nameInParent = node.places[0];
            node.nameInParentSize = node.keySize(0);
        }
        space.counters.nodes++;
        return node;
    }

    private static long pack(boolean bucket, int keySize, int valueSize) {
        return (bucket ? BUCKET_BIT : 0) | (long) keySize << SIZE_BITS | valueSize;
    }

    boolean isLeaf() {
        return leaf;
    }

    int count() {
        return count;
    }

    /**
     * Where the key is, directly followed by the value. Fetches a value from its source for that.
     */
    long place(int index) {
        if (isInSource(index)) {
            long whole = space.arena.reserve((long) keySize(index) + valueSize(index));
            space.copyReferred(
                    places[index], keySize(index), space.segment(whole), NodeSpace.offset(whole));
            places[index] = whole;
            sizes[index] &= ~IN_SOURCE_BIT;
        }
        return places[index];
    }

    long keyPlace(int index) {
        return places[index];
    }

    /** Marks an element whose place is from {@link NodeSpace#refer}. */
    void setInSource(int index) {
        sizes[index] |= IN_SOURCE_BIT;
    }

    private boolean isInSource(int index) {
        return (sizes[index] & IN_SOURCE_BIT) != 0;
    }

    int keySize(int index) {
        return (int) (sizes[index] >>> SIZE_BITS & SIZE_MASK);
    }

    int valueSize(int index) {
        return (int) (sizes[index] & SIZE_MASK);
    }

    boolean isBucket(int index) {
        return (sizes[index] & BUCKET_BIT) != 0;
    }

    long child(int index) {
        return children[index];
    }

    @Nullable PageNode childNode(int index) {
        return nodes[index];
    }

    long elementBytes(int index) {
        return (long) LeafPage.ELEMENT_SIZE + keySize(index) + valueSize(index);
    }

    /** Size of the whole node as one page, including the header. */
    long serializedBytes() {
        return PageHeader.SIZE + (long) LeafPage.ELEMENT_SIZE * count + dataBytes;
    }

    /** An estimate of how many pages this node and those below it will take. */
    long estimatePages(double fillPercent) {
        long bytes = serializedBytes();
        int pageSize = space.pages.pageSize();
        long result = bytes < pageSize ? 1 : 1 + (long) (bytes / (pageSize * fillPercent));
        if (!leaf) {
            for (int i = 0; i < count; i++) {
                PageNode child = nodes[i];
                if (child != null) {
                    result += child.estimatePages(fillPercent);
                }
            }
        }
        return result;
    }

    /**
     * Finds the first element that is not less than the key. Returns {@code -(insertion point) - 1}
     * if none is equal.
     */
    int search(byte[] key, int keyLength) {
        int low = 0;
        int high = count - 1;
        while (low <= high) {
            int middle = (low + high) >>> 1;
            int order = compareKey(middle, key, keyLength);
            if (order < 0) {
                low = middle + 1;
            } else if (order > 0) {
                high = middle - 1;
            } else {
                return middle;
            }
        }
        return -(low + 1);
    }

    /** The child to descend to when searching for the key. */
    int searchChild(byte[] key, int keyLength) {
        int index = search(key, keyLength);
        return index >= 0 ? index : Math.max(0, -index - 2);
    }

    int compareKey(int index, byte[] key, int keyLength) {
        long place = places[index];
        return Bytes.compare(
                space.segment(place), NodeSpace.offset(place), keySize(index), key, keyLength);
    }

    private int compareKey(int index, long place, int keySize) {
        long own = places[index];
        return Bytes.compare(
                space.segment(own),
                NodeSpace.offset(own),
                keySize(index),
                space.segment(place),
                NodeSpace.offset(place),
                keySize);
    }

    int indexOf(PageNode child) {
        int low = 0;
        int high = count - 1;
        while (low <= high) {
            int middle = (low + high) >>> 1;
            if (nodes[middle] == child) {
                return middle;
            }
            int order = compareKey(middle, child.nameInParent, child.nameInParentSize);
            if (order < 0) {
                low = middle + 1;
            } else {
                high = middle - 1;
            }
        }
        // We only get here if a damaged parent has keys that differ from its children's first keys.
        for (int i = 0; i < count; i++) {
            if (nodes[i] == child) {
                return i;
            }
        }
        throw new IllegalStateException("node of page " + child.page + " is not in its parent");
    }

    /** Compares two nodes of the same level by their first keys when loaded. */
    static int compareNames(PageNode left, PageNode right) {
        return Bytes.compare(
                left.space.segment(left.nameInParent),
                NodeSpace.offset(left.nameInParent),
                left.nameInParentSize,
                right.space.segment(right.nameInParent),
                NodeSpace.offset(right.nameInParent),
                right.nameInParentSize);
    }

    /** The child's node. Loads it on first use. */
    PageNode readChild(int index) {
        PageNode child = nodes[index];
        if (child == null) {
            long childPage = children[index];
            child = read(space, childPage, space.pages.locate(childPage), this);
            nodes[index] = child;
        }
        return child;
    }

    void putLeaf(
            int index, boolean replace, long place, int keySize, int valueSize, boolean bucket) {
        Check.that(leaf, "a value in a branch");
        if (replace) {
            dataBytes -= keySize(index) + (long) valueSize(index);
        } else {
            openGap(index, 1);
        }
        places[index] = place;
        sizes[index] = pack(bucket, keySize, valueSize);
        dataBytes += (long) keySize + valueSize;
    }

    /** Replaces the element at an index with a child's first key and page. */
    void setChild(int index, long place, int keySize, long child) {
        Check.that(!leaf, "a child in a leaf");
        dataBytes -= keySize(index);
        places[index] = place;
        sizes[index] = pack(false, keySize, 0);
        children[index] = child;
        nodes[index] = null;
        dataBytes += keySize;
    }

    /** Adds an empty leaf as the last child. The caller must put this key into it. */
    PageNode addLeaf(long keyPlace, int keySize) {
        PageNode child = empty(space, true);
        child.parent = this;
        child.nameInParent = keyPlace;
        child.nameInParentSize = keySize;
        int index = count;
        openGap(index, 1);
        setChild(index, keyPlace, keySize, 0);
        nodes[index] = child;
        return child;
    }

    /** Inserts room for elements that the caller sets next. */
    void openGap(int index, int width) {
        ensureCapacity(count + width);
        int tail = count - index;
        System.arraycopy(places, index, places, index + width, tail);
        System.arraycopy(sizes, index, sizes, index + width, tail);
        if (!leaf) {
            System.arraycopy(children, index, children, index + width, tail);
            System.arraycopy(nodes, index, nodes, index + width, tail);
        }
        Arrays.fill(sizes, index, index + width, 0); // setChild subtracts the old size
        count += width;
    }

    private void ensureCapacity(int needed) {
        if (needed > places.length) {
            int capacity = Math.max(needed, places.length * 2);
            places = Arrays.copyOf(places, capacity);
            sizes = Arrays.copyOf(sizes, capacity);
            if (!leaf) {
                children = Arrays.copyOf(children, capacity);
                nodes = Arrays.copyOf(nodes, capacity);
            }
        }
    }

    void remove(int index) {
        dataBytes -= keySize(index) + (long) valueSize(index);
        int tail = count - index - 1;
        System.arraycopy(places, index + 1, places, index, tail);
        System.arraycopy(sizes, index + 1, sizes, index, tail);
        if (!leaf) {
            System.arraycopy(children, index + 1, children, index, tail);
            System.arraycopy(nodes, index + 1, nodes, index, tail);
            nodes[count - 1] = null;
        }
        count--;
    }

    /** Appends all elements of the right sibling, and adopts its children. */
    void takeOver(PageNode right) {
        Check.that(leaf == right.leaf, "a leaf and a branch are siblings");
        ensureCapacity(count + right.count);
        System.arraycopy(right.places, 0, places, count, right.count);
        System.arraycopy(right.sizes, 0, sizes, count, right.count);
        if (!leaf) {
            System.arraycopy(right.children, 0, children, count, right.count);
            System.arraycopy(right.nodes, 0, nodes, count, right.count);
            adopt(count, count + right.count);
        }
        count += right.count;
        dataBytes += right.dataBytes;
    }

    /** Replaces this node's content with that of its only child. */
    void becomeOnlyChild(PageNode child) {
        leaf = child.leaf;
        count = child.count;
        places = child.places;
        sizes = child.sizes;
        children = child.children;
        nodes = child.nodes;
        dataBytes = child.dataBytes;
        if (!leaf) {
            adopt(0, count);
        }
    }

    private void adopt(int from, int to) {
        for (int i = from; i < to; i++) {
            PageNode child = nodes[i];
            if (child != null) {
                child.parent = this;
            }
        }
    }

    /** Writes the elements {@code [from, to)} as one page. */
    void write(MemorySegment target, long offset, int from, int to, long id, long overflow) {
        int width = to - from;
        PageHeader.write(
                target, offset, id, leaf ? PageHeader.LEAF : PageHeader.BRANCH, width, overflow);
        long data = offset + PageHeader.SIZE + (long) LeafPage.ELEMENT_SIZE * width;
        for (int i = from; i < to; i++) {
            long element = LeafPage.element(offset, i - from);
            int keySize = keySize(i);
            long place = places[i];
            long length = keySize;
            if (leaf) {
                int valueSize = valueSize(i);
                length += valueSize;
                LeafPage.writeElement(
                        target,
                        element,
                        isBucket(i) ? LeafPage.BUCKET_FLAG : 0,
                        (int) (data - element),
                        keySize,
                        valueSize);
            } else {
                BranchPage.writeElement(
                        target, element, (int) (data - element), keySize, children[i]);
            }
            if (isInSource(i)) {
                space.copyReferred(place, keySize, target, data);
            } else {
                MemorySegment.copy(
                        space.segment(place), NodeSpace.offset(place), target, data, length);
            }
            data += length;
        }
    }

    @Override
    public String toString() {
        return (leaf ? "leaf" : "branch") + " node of page " + page + ", " + count + " elements";
    }
}
