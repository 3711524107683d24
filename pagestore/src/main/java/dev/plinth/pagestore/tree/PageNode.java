package dev.plinth.pagestore.tree;

import static java.util.Objects.requireNonNull;

import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * A branch or leaf page that a write transaction is modifying, like bbolt's {@code node}. It is a
 * list of <em>places</em>, one for each element. A place is a long that says where the element's
 * bytes are ({@link NodeSpace}). The elements stay where they are, with their keys and values: in
 * the file's memory mapping if they are committed, and in the transaction's {@link ByteArena} if
 * they are new. So loading a page copies nothing, a change only moves places, and {@link #write}
 * copies each stretch of unchanged elements at once.
 *
 * <p>The list is only made at the first change. Most branches never need it: their children move to
 * other pages but keep their first keys, so the commit copies the page and corrects the children's
 * page ids.
 */
final class PageNode {
    /** What {@link #unchangedPageOffset} returns once the node has its own list of places. */
    static final long CHANGED = -1;

    private static final @Nullable PageNode[] NO_NODES = new @Nullable PageNode[0];
    private static final long[] NO_ELEMENTS = new long[0];
    private static final int FIRST_CAPACITY = 8;

    /** Room for this many insertions, before the arrays of a loaded page must grow. */
    private static final int SPARE_CAPACITY = 2;

    /**
     * An element of at least this many pages is large: giving it a leaf of its own wastes at most
     * an eighth of its size.
     */
    static final int LARGE_PAGES = 8;

    final NodeSpace space;
    @Nullable PageNode parent;
    private boolean leaf;
    private int count;

    /**
     * The place of each element. Like {@link #dataBytes}, it is only valid if {@link
     * #hasElementList} is set.
     */
    private long[] elementPlaces = NO_ELEMENTS;

    /** For each element of a branch, the node of its child if that is loaded. */
    private @Nullable PageNode[] childNodes;

    /** The size of all keys and values. */
    private long dataBytes;

    /** Where the page that was loaded starts in the mapping. */
    private long pageOffset;

    /**
     * Whether {@link #elementPlaces} has been filled. Until then, the elements are read from the
     * loaded page.
     */
    private boolean hasElementList;

    private boolean separatesLargeValues;

    /** The committed page that this node replaces; 0 if there is none. */
    long page;

    /** Number of pages that the committed page takes, including overflow pages. */
    long pageCount;

    /**
     * The page to which the commit has written this node. It is 0 unless the parent's element still
     * has the old page id, which is corrected when the parent is written.
     */
    long movedToPage;

    /**
     * The place of the key under which the parent lists this node: its first key when it was
     * loaded.
     */
    private long keyInParent;

    private int keyInParentSize;

    /** An element was deleted, so the commit must check whether the node is too small. */
    boolean unbalanced;

    /** The node was merged into a sibling or removed from its parent. */
    boolean dropped;

    /** The node is one of the parts of a {@linkplain LeafDivision divided} leaf. */
    boolean isPart;

    /**
     * The children below which this transaction has deleted all elements; null if there never were
     * any. They stay until the commit, and cursors pass over them. The commit does not update this.
     */
    private @Nullable BitSet emptyChildren;

    private PageNode(NodeSpace space, boolean leaf, int capacity) {
        this.space = space;
        this.leaf = leaf;
        this.childNodes = leaf ? NO_NODES : new @Nullable PageNode[capacity];
    }

    static PageNode empty(NodeSpace space, boolean leaf) {
        PageNode node = new PageNode(space, leaf, FIRST_CAPACITY);
        node.elementPlaces = new long[FIRST_CAPACITY];
        node.hasElementList = true;
        return node;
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
        PageNode node = new PageNode(space, leaf, count + SPARE_CAPACITY);
        node.parent = parent;
        node.page = page;
        node.pageCount = page == 0 ? 0 : PageHeader.overflow(map, offset) + 1;
        node.count = count;
        node.separatesLargeValues = leaf && count == 1 && node.pageCount >= LARGE_PAGES;
        node.pageOffset = offset;
        if (count > 0) {
            node.keyInParent = node.keyPlace(0);
            node.keyInParentSize = node.keySize(0);
        }
        space.counters.nodes++;
        return node;
    }

    /** Makes the list of places, unless it exists. Every change needs it. */
    private void ensureElementList() {
        if (hasElementList) {
            return;
        }
        MemorySegment map = space.pages.map();
        long[] places = new long[count + SPARE_CAPACITY];
        long bytes = 0;
        for (int i = 0; i < count; i++) {
            places[i] = LeafPage.element(pageOffset, i);
            bytes += Elements.dataBytes(leaf, map, places[i]);
        }
        elementPlaces = places;
        dataBytes = bytes;
        hasElementList = true;
    }

    private long elementPlace(int index) {
        // Leaf and branch elements have the same size, so LeafPage's formula serves for both.
        return hasElementList ? elementPlaces[index] : LeafPage.element(pageOffset, index);
    }

    /** The offset of the page that still has this node's elements, or {@link #CHANGED}. */
    long unchangedPageOffset() {
        return hasElementList ? CHANGED : pageOffset;
    }

    boolean isLeaf() {
        return leaf;
    }

    int count() {
        return count;
    }

    /**
     * Makes sure that an element's value directly follows its key, and returns the key's place. For
     * that, it copies a value that is still in its {@code ValueSource} into the arena.
     */
    long materializeKeyValue(int index) {
        long element = elementPlace(index);
        if (leaf && space.isInSource(element)) {
            long copyPlace = space.arena.reserve(elementBytes(index));
            long at = ByteArena.offset(copyPlace);
            space.copyFromSource(element, space.segment(copyPlace), at, at + Elements.SIZE);
            elementPlaces[index] = copyPlace;
        }
        return keyPlace(index);
    }

    long keyPlace(int index) {
        long element = elementPlace(index);
        return ByteArena.isInArena(element)
                ? element + Elements.SIZE
                : Elements.keyOffset(leaf, space.pages.map(), element);
    }

    int keySize(int index) {
        long element = elementPlace(index);
        return Elements.keySize(leaf, space.segment(element), NodeSpace.offset(element));
    }

    int valueSize(int index) {
        long element = elementPlace(index);
        return LeafPage.valueSize(space.segment(element), NodeSpace.offset(element));
    }

    boolean isBucket(int index) {
        long element = elementPlace(index);
        return LeafPage.isBucket(space.segment(element), NodeSpace.offset(element));
    }

    long childPage(int index) {
        long element = elementPlace(index);
        return BranchPage.child(space.segment(element), NodeSpace.offset(element));
    }

    @Nullable PageNode childNode(int index) {
        return childNodes[index];
    }

    private long dataBytes(int index) {
        long element = elementPlace(index);
        return Elements.dataBytes(leaf, space.segment(element), NodeSpace.offset(element));
    }

    long elementBytes(int index) {
        return Elements.SIZE + dataBytes(index);
    }

    /** Whether an element is so large that a leaf of its own wastes little space. */
    boolean isLarge(int index) {
        return isLargeSize(dataBytes(index));
    }

    private boolean isLargeSize(long bytes) {
        return bytes >= (long) LARGE_PAGES * space.pages.pageSize();
    }

    /**
     * Whether the leaf has a {@linkplain #isLarge large} element that is new, or had it for itself.
     */
    boolean separatesLargeValues() {
        return separatesLargeValues;
    }

    /** Size of the whole node as one page, including the header. */
    long serializedBytes() {
        ensureElementList();
        return PageHeader.SIZE + (long) Elements.SIZE * count + dataBytes;
    }

    /** Size of the elements {@code [from, to)} as one page. */
    long serializedBytes(int from, int to) {
        if (from == 0 && to == count) {
            return serializedBytes();
        }
        long bytes = PageHeader.SIZE;
        for (int i = from; i < to; i++) {
            bytes += elementBytes(i);
        }
        return bytes;
    }

    /**
     * Returns the number of elements of the node's committed page, if the node still begins with
     * all of them; otherwise 0.
     */
    int unchangedPageElementCount() {
        ensureElementList();
        int committedCount = PageHeader.count(space.pages.map(), pageOffset);
        boolean hasAll =
                committedCount > 0
                        && committedCount <= count
                        && elementPlaces[0] == LeafPage.element(pageOffset, 0)
                        && endOfStretch(0, committedCount) == committedCount;
        return hasAll ? committedCount : 0;
    }

    /**
     * Returns the end (exclusive, at most {@code limit}) of the stretch that starts at index {@code
     * from}. The elements of a stretch are still adjacent in their page.
     */
    private int endOfStretch(int from, int limit) {
        int end = from + 1;
        while (end < limit && elementPlaces[end] == elementPlaces[end - 1] + Elements.SIZE) {
            end++;
        }
        return end;
    }

    /** An estimate of how many pages this node and those below it will take. */
    long estimatePages(double fillPercent) {
        // An unchanged node of one page stays one page, so its size is not needed.
        long bytes = hasElementList || pageCount > 1 ? serializedBytes() : 0;
        int pageSize = space.pages.pageSize();
        long result = bytes < pageSize ? 1 : 1 + (long) (bytes / (pageSize * fillPercent));
        if (!leaf) {
            for (int i = 0; i < count; i++) {
                PageNode child = childNodes[i];
                if (child != null) {
                    result += child.estimatePages(fillPercent);
                }
            }
        }
        return result;
    }

    /**
     * Returns the index of the element with this key, or {@code -(insertion point) - 1} if there is
     * none.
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
        if (!hasElementList) {
            return BranchPage.search(space.pages.map(), pageOffset, key, keyLength);
        }
        int index = search(key, keyLength);
        // Without an equal key, take the child before the insertion point, or the first child.
        return index >= 0 ? index : Math.max(0, -index - 2);
    }

    int compareKey(int index, byte[] key, int keyLength) {
        long place = keyPlace(index);
        return Bytes.compare(
                space.segment(place), NodeSpace.offset(place), keySize(index), key, keyLength);
    }

    private int compareKey(int index, long place, int keySize) {
        long own = keyPlace(index);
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
            if (childNodes[middle] == child) {
                return middle;
            }
            int order = compareKey(middle, child.keyInParent, child.keyInParentSize);
            if (order < 0) {
                low = middle + 1;
            } else {
                high = middle - 1;
            }
        }
        // We only get here if a damaged parent has keys that differ from its children's first keys.
        for (int i = 0; i < count; i++) {
            if (childNodes[i] == child) {
                return i;
            }
        }
        throw new IllegalStateException("node of page " + child.page + " is not in its parent");
    }

    /**
     * Compares two nodes of the same level by the first keys that they had when they were loaded.
     */
    static int compareKeysInParent(PageNode left, PageNode right) {
        return Bytes.compare(
                left.space.segment(left.keyInParent),
                NodeSpace.offset(left.keyInParent),
                left.keyInParentSize,
                right.space.segment(right.keyInParent),
                NodeSpace.offset(right.keyInParent),
                right.keyInParentSize);
    }

    /** The child's node. Loads it on first use. */
    PageNode readChild(int index) {
        PageNode child = childNodes[index];
        if (child == null) {
            long childPage = childPage(index);
            child = read(space, childPage, space.pages.locate(childPage), this);
            childNodes[index] = child;
        }
        return child;
    }

    /** Whether a child is a leaf that is not loaded, and as long as a large element. */
    boolean isLargeUnloadedLeaf(int index) {
        if (childNodes[index] != null) {
            return false;
        }
        long offset = space.pages.locate(childPage(index));
        return PageHeader.isLeaf(space.pages.map(), offset)
                && space.pages.runLength(offset) >= LARGE_PAGES;
    }

    /** Inserts the elements of the previous leaf, from an index on, before all others. */
    void prepend(PageNode previous, int from) {
        for (int i = from; i < previous.count; i++) {
            insert(i - from, previous.elementPlace(i));
        }
    }

    /**
     * Inserts an element at {@code index}. In a branch, the new element's child is not loaded.
     *
     * @param element the element's place
     */
    void insert(int index, long element) {
        ensureElementList();
        ensureCapacity(count + 1);
        int tail = count - index;
        space.counters.steps += tail;
        if (tail > 0) {
            System.arraycopy(elementPlaces, index, elementPlaces, index + 1, tail);
            if (!leaf) {
                System.arraycopy(childNodes, index, childNodes, index + 1, tail);
            }
        }
        count++;
        set(index, element);
    }

    /** Replaces the element at {@code index} with the one whose place is {@code element}. */
    void replace(int index, long element) {
        ensureElementList();
        dataBytes -= dataBytes(index);
        set(index, element);
    }

    private void set(int index, long element) {
        elementPlaces[index] = element;
        long bytes = dataBytes(index);
        dataBytes += bytes;
        if (leaf) {
            separatesLargeValues |= isLargeSize(bytes);
        } else {
            childNodes[index] = null;
        }
    }

    private void ensureCapacity(int needed) {
        if (needed > elementPlaces.length) {
            int capacity = Math.max(needed, elementPlaces.length * 2);
            elementPlaces = Arrays.copyOf(elementPlaces, capacity);
            if (!leaf) {
                childNodes = Arrays.copyOf(childNodes, capacity);
            }
        }
    }

    void remove(int index) {
        ensureElementList();
        dataBytes -= dataBytes(index);
        int tail = count - index - 1;
        space.counters.steps += tail;
        System.arraycopy(elementPlaces, index + 1, elementPlaces, index, tail);
        if (!leaf) {
            System.arraycopy(childNodes, index + 1, childNodes, index, tail);
            childNodes[count - 1] = null;
        }
        count--;
    }

    /** Whether no leaf at or below this node has an element. */
    boolean isEmpty() {
        return nextOccupied(0) >= count;
    }

    /** The first index from this one on that is not an empty child. It may be past the end. */
    int nextOccupied(int index) {
        return emptyChildren == null ? index : emptyChildren.nextClearBit(index);
    }

    /** The last index up to this one that is not an empty child; negative if there is none. */
    int previousOccupied(int index) {
        return emptyChildren == null || index < 0 ? index : emptyChildren.previousClearBit(index);
    }

    /** Tells the parents that this leaf has lost its last element, or got its first. */
    void reportEmptiness() {
        PageNode node = this;
        for (PageNode above = parent; above != null; node = above, above = above.parent) {
            boolean wasEmpty = above.isEmpty();
            above.setChildEmpty(above.indexOf(node), node.isEmpty());
            if (above.isEmpty() == wasEmpty) {
                return;
            }
        }
    }

    private void setChildEmpty(int index, boolean isEmpty) {
        if (emptyChildren == null) {
            emptyChildren = new BitSet();
        }
        emptyChildren.set(index, isEmpty);
    }

    /** Turns this node into a branch whose only child has its elements. Returns that child. */
    PageNode moveContentToOnlyChild() {
        PageNode child = part(0, count);
        leaf = false;
        count = 0;
        dataBytes = 0;
        elementPlaces = new long[FIRST_CAPACITY];
        childNodes = new @Nullable PageNode[FIRST_CAPACITY];
        // The first child also gets keys below its present ones, so its key in the branch is empty.
        insertPart(0, child, /* keySize= */ 0);
        findEmptyChildren();
        return child;
    }

    /**
     * Replaces this part in its parent with several parts of at least {@code size} elements.
     * Returns the parent.
     */
    PageNode divideIntoSiblings(int size) {
        PageNode above = requireNonNull(parent);
        int index = above.indexOf(this);
        above.remove(index);
        for (int from = 0, to; from < count; from = to) {
            to = count - from < 2 * size ? count : from + size;
            PageNode part = part(from, to);
            part.keyInParent = from == 0 ? keyInParent : keyPlace(from);
            above.insertPart(index++, part, from == 0 ? keyInParentSize : keySize(from));
        }
        above.findEmptyChildren();
        return above;
    }

    /** A new node with the elements {@code [from, to)}, which adopts their children. */
    private PageNode part(int from, int to) {
        PageNode part = new PageNode(space, leaf, /* capacity= */ 0);
        part.isPart = true;
        part.hasElementList = true;
        part.count = to - from;
        part.elementPlaces = Arrays.copyOfRange(elementPlaces, from, to);
        if (!leaf) {
            part.childNodes = Arrays.copyOfRange(childNodes, from, to);
            part.adopt(0, part.count);
            part.findEmptyChildren();
        }
        // Only the sum over all parts is ever needed, so the first one takes all bytes. That saves
        // reading each element.
        if (from == 0) {
            part.dataBytes = dataBytes;
            part.separatesLargeValues = separatesLargeValues;
        }
        space.counters.steps += part.count;
        return part;
    }

    private void insertPart(int index, PageNode part, int keySize) {
        insert(index, space.storeBranchElement(part.keyInParent, keySize, /* child= */ 0));
        childNodes[index] = part;
        part.parent = this;
        part.keyInParentSize = keySize;
    }

    private void findEmptyChildren() {
        emptyChildren = null;
        for (int i = 0; i < count; i++) {
            if (readChild(i).isEmpty()) {
                setChildEmpty(i, /* isEmpty= */ true);
            }
        }
    }

    /** The leaf that this node is a part of, or else the node itself. */
    PageNode undivided() {
        PageNode node = this;
        while (node.isPart) {
            node = requireNonNull(node.parent);
        }
        return node;
    }

    /** Appends all elements of the right sibling, and adopts its children. */
    void mergeFrom(PageNode right) {
        Check.that(leaf == right.leaf, "a leaf and a branch are siblings");
        ensureElementList();
        right.ensureElementList();
        ensureCapacity(count + right.count);
        System.arraycopy(right.elementPlaces, 0, elementPlaces, count, right.count);
        if (!leaf) {
            System.arraycopy(right.childNodes, 0, childNodes, count, right.count);
            adopt(count, count + right.count);
        }
        count += right.count;
        dataBytes += right.dataBytes;
        separatesLargeValues |= right.separatesLargeValues;
        space.counters.steps += right.count;
    }

    /** Replaces this node's content with that of its only child. */
    void replaceWithOnlyChild(PageNode child) {
        child.ensureElementList();
        hasElementList = true;
        leaf = child.leaf;
        count = child.count;
        elementPlaces = child.elementPlaces;
        childNodes = child.childNodes;
        dataBytes = child.dataBytes;
        separatesLargeValues |= child.separatesLargeValues;
        if (!leaf) {
            adopt(0, count);
        }
    }

    private void adopt(int from, int to) {
        for (int i = from; i < to; i++) {
            PageNode child = childNodes[i];
            if (child != null) {
                child.parent = this;
            }
        }
    }

    /**
     * Writes the elements {@code [from, to)} as one page.
     *
     * @param start offset of the page in {@code target}
     * @param id the page id for the header
     * @param overflow the number of overflow pages for the header
     * @return number of bytes written
     */
    long write(MemorySegment target, long start, int from, int to, long id, long overflow) {
        ensureElementList();
        int elementCount = to - from;
        PageHeader.write(
                target,
                start,
                id,
                leaf ? PageHeader.LEAF : PageHeader.BRANCH,
                elementCount,
                overflow);
        // Keys and values begin after the last element.
        long dataOffset = LeafPage.element(start, elementCount);
        for (int i = from; i < to; ) {
            long place = elementPlaces[i];
            long targetElement = LeafPage.element(start, i - from);
            int end = ByteArena.isInArena(place) ? i + 1 : endOfStretch(i, to);
            if (leaf && space.isInSource(place)) {
                dataOffset = space.copyFromSource(place, target, targetElement, dataOffset);
            } else {
                MemorySegment source = space.segment(place);
                long at = NodeSpace.offset(place);
                dataOffset =
                        Elements.copy(leaf, source, at, end - i, target, targetElement, dataOffset);
            }
            space.counters.copies++;
            i = end;
        }
        pointToMovedChildren(target, start, from, to);
        return dataOffset - start;
    }

    /** Whether the node's first key is still the one under which its parent lists it. */
    boolean keepsFirstKey() {
        return count > 0 && keyPlace(0) == keyInParent;
    }

    /** Whether {@link #copy} may write the node: it is unchanged, and smaller than one page. */
    boolean isCopyable() {
        return !hasElementList
                && pageCount == 1
                && count > 0
                && keyPlace(count - 1) + dataBytes(count - 1) < pageOffset + space.pages.pageSize();
    }

    /** Writes the node as a copy of its committed page. */
    void copy(MemorySegment target, long start, long id) {
        MemorySegment.copy(space.pages.map(), pageOffset, target, start, space.pages.pageSize());
        PageHeader.setId(target, start, id);
        pointToMovedChildren(target, start, 0, count);
        space.counters.copies++;
    }

    private void pointToMovedChildren(MemorySegment target, long start, int from, int to) {
        if (leaf) {
            return;
        }
        for (int i = from; i < to; i++) {
            PageNode child = childNodes[i];
            if (child != null && child.movedToPage != 0) {
                Elements.setChild(target, BranchPage.element(start, i - from), child.movedToPage);
            }
        }
    }

    @Override
    public String toString() {
        return (leaf ? "leaf" : "branch") + " node of page " + page + ", " + count + " elements";
    }
}
