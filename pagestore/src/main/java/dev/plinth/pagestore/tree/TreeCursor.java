package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.file.ScanWindow;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.Bytes;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A position in a bucket's tree: the path from the root to a leaf element. Reusable without
 * allocation; owned by one thread.
 *
 * <p>Each move returns whether it found an element. It moves like bbolt's cursor. At the end,
 * {@link #next} fails and the cursor stays on the last element. At the start, {@link #previous}
 * fails and it stays on the first. A seek past the last key leaves it after the last element.
 * Unlike bbolt's cursor, it copes with changes to the tree: it remembers its key and finds its
 * position again before the next step. So after a deletion, {@link #next} always moves to the
 * successor of the deleted key, and {@link #previous} to its predecessor.
 */
public final class TreeCursor {
    private final BucketTree tree;
    private final Pages pages;
    private final MemorySegment mappedFile;
    private final @Nullable ScanWindow window;
    private final @Nullable LongConsumer onPageEntered;

    // The path, with one entry for each level from the root down. The first "depth" entries are in
    // use. If a write transaction has loaded the level's page as a PageNode, "nodes" has that node.
    // Otherwise "offsets" has the page's offset in the mapping. "indexes" has the chosen element.
    private @Nullable PageNode[] nodes = new @Nullable PageNode[6];
    private long[] offsets = new long[6];
    private int[] indexes = new int[6];
    private int depth;

    /** Whether the cursor is on a readable element. */
    private boolean onElement;

    /**
     * The leaf of the element, if it is loaded as a node. With it, an access to the element need
     * not look up the node in the path.
     */
    private @Nullable PageNode leaf;

    /** Offset of the element in the mapping, if its page is not loaded as a node. */
    private long elementOffset;

    // That element's fields. They are read once, because each access to the mapping has its checks.
    private long flagsAndPosition;
    private long keyAndValueSize;

    /**
     * How many more elements this leaf has, if the tree cannot change. Moving to them takes a
     * single addition. 0 means that the next step must take the slow path.
     */
    private int remainingInLeaf;

    /** Through how many leaves the cursor has moved forward since it came from the root. */
    private int leavesPassed;

    /** How many of the following leaves have been prefetched. */
    private int leavesAhead;

    /** Created by the first scan through several leaves. */
    private @Nullable Prefetch prefetch;

    /**
     * The key at the current position, to find it again after a change. Only used in trees that can
     * change.
     */
    private byte[] key = new byte[0];

    private int keyLength = -1;
    private int changesSeen;

    /** Creates a cursor without a position. */
    public TreeCursor(BucketTree tree) {
        this(tree, /* window= */ null, /* onPageEntered= */ null);
    }

    /**
     * Creates a cursor. If {@code window} is not null, the cursor reads its pages through it, as a
     * long scan does to spare the page cache.
     *
     * @param onPageEntered gets the offset of each committed page that the cursor enters
     */
    public TreeCursor(
            BucketTree tree, @Nullable ScanWindow window, @Nullable LongConsumer onPageEntered) {
        this.window = window;
        this.onPageEntered = onPageEntered;
        this.tree = tree;
        this.pages = tree.pages;
        this.mappedFile = tree.pages.map();
        // Only a writable tree has a space, which is the memory for its loaded nodes.
        if (tree.space != null) {
            tree.space.counters.cursors++;
        }
    }

    public boolean first() {
        pushRoot();
        if (isEmptyNode(0)) {
            return stayBeforeAllKeys();
        }
        descendFirst();
        return count(depth - 1) > 0 ? setCurrentElement() : stepForward() || stayBeforeAllKeys();
    }

    public boolean last() {
        pushRoot();
        if (isEmptyNode(0)) {
            return stayBeforeAllKeys();
        }
        descendLast();
        return count(depth - 1) > 0 ? setCurrentElement() : stepBack() || stayBeforeAllKeys();
    }

    /** Takes the position for an empty tree, from which a later key is the next. Returns false. */
    private boolean stayBeforeAllKeys() {
        rememberKey(key, /* length= */ 0);
        return false;
    }

    /** Moves to the first element whose key is equal to or greater than the given one. */
    public boolean seek(byte[] target, int length) {
        descendTo(target, length);
        if (settleForward()) {
            return true;
        }
        // Stay after the last element, so that previous() returns to it.
        indexes[depth - 1] = count(depth - 1);
        rememberKey(target, length);
        return false;
    }

    /**
     * Sets the path to a key, or to the place in a leaf where it belongs. Returns whether the key
     * exists.
     */
    private boolean descendTo(byte[] target, int length) {
        pushRoot();
        while (!isLeaf(depth - 1)) {
            int top = depth - 1;
            PageNode node = nodes[top];
            indexes[top] =
                    node != null
                            ? node.searchChild(target, length)
                            : BranchPage.search(mappedFile, offsets[top], target, length);
            pushChild();
        }
        int top = depth - 1;
        PageNode node = nodes[top];
        int index =
                node != null
                        ? node.search(target, length)
                        : LeafPage.search(mappedFile, offsets[top], target, length);
        indexes[top] = index >= 0 ? index : -index - 1;
        return index >= 0;
    }

    /** Takes the element at the end of the path, or else the first one after that leaf. */
    private boolean settleForward() {
        return indexes[depth - 1] < count(depth - 1) ? setCurrentElement() : stepForward();
    }

    public boolean next() {
        int steps = remainingInLeaf;
        if (steps > 0) {
            remainingInLeaf = steps - 1;
            indexes[depth - 1]++;
            readElement(elementOffset + LeafPage.ELEMENT_SIZE);
            return true;
        }
        return nextSlow();
    }

    private void readElement(long offset) {
        elementOffset = offset;
        flagsAndPosition = mappedFile.get(Bytes.LONG, offset);
        keyAndValueSize = mappedFile.get(Bytes.LONG, offset + Long.BYTES);
    }

    private boolean nextSlow() {
        if (depth == 0) {
            return false;
        }
        if (tree.space == null && onElement && stepToNextLeaf()) {
            return true;
        }
        if (isStale() && !descendTo(key, keyLength)) {
            return settleForward(); // the key is gone, so its successor has its place
        }
        return stepForward();
    }

    /**
     * The usual step from the end of a leaf in a read transaction: to the start of the next leaf of
     * the same branch. With large values, every second or third step is one. Returns false, without
     * having moved, in any other case.
     */
    private boolean stepToNextLeaf() {
        int top = depth - 1;
        if (top == 0) {
            return false;
        }
        long branch = offsets[top - 1];
        int index = indexes[top - 1] + 1;
        int siblings = PageHeader.count(mappedFile, branch);
        if (index >= siblings) {
            return false;
        }
        leavesPassed = Math.min(leavesPassed + 1, Prefetch.LEAVES_MAX);
        if (--leavesAhead < 0) {
            // A short scan must not pay for many leaves, so their number grows with the scan.
            int end = Math.min(siblings, index + leavesPassed);
            leavesAhead = end - index - 1;
            if (leavesAhead > 0 && pages.fitsInMemory()) {
                if (prefetch == null) {
                    prefetch = new Prefetch();
                }
                prefetch.leaves(pages, branch, index, end);
            }
        }
        long offset = locate(BranchPage.child(mappedFile, BranchPage.element(branch, index)));
        int count = PageHeader.count(mappedFile, offset);
        if (count == 0 || !PageHeader.isLeaf(mappedFile, offset)) {
            return false;
        }
        if (onPageEntered != null) {
            onPageEntered.accept(offset);
        }
        indexes[top - 1] = index;
        offsets[top] = offset;
        indexes[top] = 0;
        readElement(LeafPage.element(offset, 0));
        remainingInLeaf = count - 1;
        return true;
    }

    public boolean previous() {
        if (depth == 0) {
            return false;
        }
        if (isStale()) {
            descendTo(key, keyLength);
        }
        return stepBack();
    }

    /** Whether the tree has changed since the cursor reached its key. */
    private boolean isStale() {
        return tree.space != null && changesSeen != tree.changeCount() && keyLength >= 0;
    }

    private boolean stepForward() {
        while (true) {
            int level = depth;
            int index;
            do {
                if (--level < 0) {
                    onElement = false;
                    return false;
                }
                index = nextOccupied(level, indexes[level] + 1);
            } while (index >= count(level));
            depth = level + 1;
            indexes[level] = index;
            if (!isLeaf(level)) {
                pushChild();
                descendFirst();
            }
            if (count(depth - 1) > 0) {
                return setCurrentElement();
            }
        }
    }

    private boolean stepBack() {
        remainingInLeaf = 0;
        while (true) {
            int level = depth;
            int index;
            do {
                if (--level < 0) {
                    onElement = false;
                    return false;
                }
                index = previousOccupied(level, indexes[level] - 1);
            } while (index < 0);
            depth = level + 1;
            indexes[level] = index;
            if (!isLeaf(level)) {
                pushChild();
                descendLast();
            }
            if (count(depth - 1) > 0) {
                return setCurrentElement();
            }
        }
    }

    /** Makes the element at the end of the path the current one. Always returns true. */
    private boolean setCurrentElement() {
        onElement = true;
        int top = depth - 1;
        leaf = nodes[top];
        if (leaf == null) {
            readElement(LeafPage.element(offsets[top], indexes[top]));
        }
        if (tree.space == null) {
            remainingInLeaf = PageHeader.count(mappedFile, offsets[top]) - 1 - indexes[top];
        } else {
            rememberCurrentKey();
        }
        return true;
    }

    private void rememberCurrentKey() {
        int length = keySize();
        if (key.length < length) {
            key = new byte[Math.max(length, 64)];
        }
        MemorySegment.copy(segment(), ValueLayout.JAVA_BYTE, keyOffset(), key, 0, length);
        keyLength = length;
        changesSeen = tree.changeCount();
    }

    private void rememberKey(byte[] target, int length) {
        if (tree.space != null) {
            key = Arrays.copyOf(target, Math.max(length, 64));
            keyLength = length;
            changesSeen = tree.changeCount();
        }
    }

    private void pushRoot() {
        depth = 0;
        remainingInLeaf = 0;
        leavesPassed = 0;
        leavesAhead = 0;
        onElement = false;
        PageNode root = tree.loadedRoot();
        push(root, root == null ? tree.rootOffset() : 0);
    }

    private void push(@Nullable PageNode node, long offset) {
        if (depth == offsets.length) {
            if (depth >= Pages.DEPTH_MAX) {
                throw TreeSearch.tooDeep(pages, offset);
            }
            nodes = Arrays.copyOf(nodes, depth * 2);
            offsets = Arrays.copyOf(offsets, depth * 2);
            indexes = Arrays.copyOf(indexes, depth * 2);
        }
        if (onPageEntered != null && node == null) {
            onPageEntered.accept(offset);
        }
        nodes[depth] = node;
        offsets[depth] = offset;
        indexes[depth] = 0;
        depth++;
    }

    private void pushChild() {
        int top = depth - 1;
        PageNode node = nodes[top];
        if (node == null) {
            long element = BranchPage.element(offsets[top], indexes[top]);
            push(/* node= */ null, locate(BranchPage.child(mappedFile, element)));
            return;
        }
        node.space.counters.steps++;
        PageNode child = node.childNode(indexes[top]);
        push(child, child != null ? 0 : locate(node.childPage(indexes[top])));
    }

    private long locate(long page) {
        return window == null ? pages.locate(page) : window.locate(pages, page);
    }

    /** Extends the path to the first element below its last page. */
    private void descendFirst() {
        while (!isLeaf(depth - 1)) {
            indexes[depth - 1] = nextOccupied(depth - 1, 0);
            pushChild();
        }
    }

    /** Extends the path to the last element below its last page. */
    private void descendLast() {
        while (true) {
            indexes[depth - 1] = previousOccupied(depth - 1, count(depth - 1) - 1);
            if (isLeaf(depth - 1)) {
                return;
            }
            pushChild();
        }
    }

    private boolean isEmptyNode(int level) {
        PageNode node = nodes[level];
        return node != null && node.isEmpty();
    }

    private int nextOccupied(int level, int index) {
        PageNode node = nodes[level];
        return node != null ? node.nextOccupied(index) : index;
    }

    private int previousOccupied(int level, int index) {
        PageNode node = nodes[level];
        return node != null ? node.previousOccupied(index) : index;
    }

    private boolean isLeaf(int level) {
        PageNode node = nodes[level];
        return node != null ? node.isLeaf() : PageHeader.isLeaf(mappedFile, offsets[level]);
    }

    private int count(int level) {
        PageNode node = nodes[level];
        return node != null ? node.count() : PageHeader.count(mappedFile, offsets[level]);
    }

    // ---------------------------------------------------------------- the element

    /** Whether the cursor is on an element and the tree has not changed since it got there. */
    public boolean isOnElement() {
        return onElement && !isStale();
    }

    public boolean isPositioned() {
        return depth > 0;
    }

    /** The memory that {@link #keyOffset} and {@link #valueOffset} refer to. */
    public MemorySegment segment() {
        PageNode node = leaf;
        return node != null
                ? node.space.segment(node.materializeKeyValue(indexes[depth - 1]))
                : mappedFile;
    }

    public long keyOffset() {
        PageNode node = leaf;
        return node != null
                ? NodeSpace.offset(node.materializeKeyValue(indexes[depth - 1]))
                : elementOffset + (flagsAndPosition >>> Integer.SIZE);
    }

    public int keySize() {
        PageNode node = leaf;
        return node != null ? node.keySize(indexes[depth - 1]) : (int) keyAndValueSize;
    }

    public long valueOffset() {
        return keyOffset() + keySize();
    }

    public int valueSize() {
        PageNode node = leaf;
        return node != null
                ? node.valueSize(indexes[depth - 1])
                : (int) (keyAndValueSize >>> Integer.SIZE);
    }

    public boolean isBucket() {
        PageNode node = leaf;
        return node != null
                ? node.isBucket(indexes[depth - 1])
                : (flagsAndPosition & LeafPage.BUCKET_FLAG) != 0;
    }

    public byte[] keyBytes() {
        return Bytes.copy(segment(), keyOffset(), keySize());
    }
}
