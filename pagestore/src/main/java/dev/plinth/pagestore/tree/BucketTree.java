package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.format.BranchPage;
import dev.plinth.pagestore.format.BucketHeader;
import dev.plinth.pagestore.format.LeafPage;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.pagestore.format.ValueSource;
import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The B+tree of one bucket, as one transaction sees it. In a read transaction, it consists only of
 * committed pages, and any thread may search it. In a write transaction, pages on the path to a
 * change are loaded into {@link PageNode}s, while the rest stays in the file's memory mapping. Only
 * the transaction's thread may then use the tree.
 *
 * <p>Search keys are arrays with a separate length, so that callers can reuse a buffer.
 */
public final class BucketTree {
    /** bbolt's default fill level of a page after a split. */
    public static final double DEFAULT_FILL_PERCENT = 0.5;

    /**
     * The value of {@link #rootPage} for an inline bucket. Such a bucket has a single leaf, which
     * is stored inside the parent bucket's value. No real root has this id, because page 0 is a
     * meta page.
     */
    private static final long INLINE = 0;

    final Pages pages;

    /** The memory of the write transaction's nodes; null in a read transaction. */
    final @Nullable NodeSpace space;

    private long rootPage;
    private long inlineOffset;
    private long inlineEnd;
    private long sequence;
    private double fillPercent = DEFAULT_FILL_PERCENT;
    private boolean hasFillPercent;
    private @Nullable PageNode root;

    /** Open nested buckets, sorted by name. A commit visits them in this order. */
    private final Map<byte[], BucketTree> openChildren;

    /** Leaves with deleted elements, and branches that lost children. */
    private final List<PageNode> unbalanced;

    /**
     * The last leaf, once something was added there. Appending then needs no search from the root.
     */
    private @Nullable PageNode lastLeaf;

    /** Whether a key was added after all others. */
    private boolean hasGrownAtEnd;

    /** Counts changes, so that cursors know when to find their position again. */
    private int changeCount;

    private @Nullable LeafDivision division;

    /** The bucket that contains this one; null for the root bucket and in a read transaction. */
    private @Nullable BucketTree parent;

    private boolean isDeleted;

    private BucketTree(
            Pages pages,
            @Nullable NodeSpace space,
            long rootPage,
            long inlineOffset,
            long sequence) {
        this.pages = pages;
        this.space = space;
        this.rootPage = rootPage;
        this.inlineOffset = inlineOffset;
        this.sequence = sequence;
        // Each reader opens its own trees, and changes none.
        this.openChildren =
                space == null ? Collections.emptyMap() : new TreeMap<>(Arrays::compareUnsigned);
        this.unbalanced = space == null ? Collections.emptyList() : new ArrayList<>();
    }

    /**
     * The tree with this root page.
     *
     * @throws DatabaseException.Corrupted for page 0, which is a meta page
     */
    public static BucketTree at(
            Pages pages, @Nullable NodeSpace space, long rootPage, long sequence) {
        if (rootPage == INLINE) {
            throw pages.corrupted(rootPage, "the root of a tree is a meta page");
        }
        return new BucketTree(pages, space, rootPage, /* inlineOffset= */ 0, sequence);
    }

    /**
     * The bucket whose header is the value of a committed leaf element.
     *
     * @param page the page to name in the error if the header is damaged
     * @param valueOffset offset of the value in the mapping
     */
    public static BucketTree ofValue(
            Pages pages, @Nullable NodeSpace space, long page, long valueOffset, int valueSize) {
        if (valueSize < BucketHeader.SIZE) {
            throw pages.corrupted(page, "bucket header of " + valueSize + " bytes");
        }
        MemorySegment map = pages.map();
        long root = BucketHeader.root(map, valueOffset);
        long sequence = BucketHeader.sequence(map, valueOffset);
        if (root != INLINE) {
            return new BucketTree(pages, space, root, /* inlineOffset= */ 0, sequence);
        }
        long inlinePageOffset = valueOffset + BucketHeader.SIZE;
        pages.validateInline(page, inlinePageOffset, valueSize - BucketHeader.SIZE);
        BucketTree tree = new BucketTree(pages, space, INLINE, inlinePageOffset, sequence);
        tree.inlineEnd = valueOffset + valueSize;
        return tree;
    }

    private static BucketTree createEmpty(Pages pages, NodeSpace space) {
        BucketTree tree =
                new BucketTree(pages, space, INLINE, /* inlineOffset= */ 0, /* sequence= */ 0);
        tree.root = PageNode.empty(space, /* leaf= */ true);
        return tree;
    }

    public boolean isWritable() {
        return space != null;
    }

    /** Whether this transaction has deleted the bucket, or one that contains it. */
    public boolean isDeleted() {
        return isDeleted;
    }

    /** Whether this bucket is the other one or inside it. Only for write transactions. */
    public boolean isWithin(BucketTree other) {
        if (other.openChildren.isEmpty()) {
            return this == other;
        }
        for (BucketTree tree = this; tree != null; tree = tree.parent) {
            space().counters.steps++;
            if (tree == other) {
                return true;
            }
        }
        return false;
    }

    /** Root page of the committed tree; 0 for an inline bucket. */
    public long rootPage() {
        return rootPage;
    }

    public boolean isInline() {
        return rootPage == INLINE;
    }

    public long sequence() {
        return sequence;
    }

    /** Sets the bucket's sequence number. The commit writes it to the bucket's header. */
    public void setSequence(long value) {
        loadRoot(); // a commit skips buckets whose root is not loaded
        sequence = value;
    }

    public double fillPercent() {
        return fillPercent;
    }

    public void setFillPercent(double value) {
        fillPercent = value;
        hasFillPercent = true;
    }

    /** Whether the caller has chosen the fill level. */
    boolean hasFillPercent() {
        return hasFillPercent;
    }

    boolean hasGrownAtEnd() {
        return hasGrownAtEnd;
    }

    int changeCount() {
        return changeCount;
    }

    /** The root if it is loaded as a node, otherwise null. */
    @Nullable PageNode loadedRoot() {
        return root;
    }

    /** The root page's offset in the mapping. Only valid while the root is not loaded as a node. */
    long rootOffset() {
        return committedRootOffset(/* mayWait= */ true);
    }

    /** Offset in the mapping at which the committed tree's root page starts. */
    public long committedRootOffset() {
        return rootOffset();
    }

    /** The same, for a caller that may not wait; see {@link Pages#locate(long, boolean)}. */
    public long committedRootOffset(boolean mayWait) {
        if (rootPage != INLINE) {
            return pages.locate(rootPage, mayWait);
        }
        pages.requireInMemory(inlineOffset, inlineEnd, mayWait);
        return inlineOffset;
    }

    public int pageSize() {
        return pages.pageSize();
    }

    /**
     * Where the committed page at an offset ends, with its overflow pages. The result is inside the
     * file even if the page is damaged.
     */
    public long endOfPage(long offset) {
        return rootPage == INLINE
                ? inlineEnd
                : Math.min(
                        offset + pages.runLength(offset) * pageSize(),
                        pages.readableEnd() * pageSize());
    }

    NodeSpace space() {
        if (space == null) {
            throw new IllegalStateException("the tree of a read transaction has no nodes");
        }
        return space;
    }

    /**
     * Returns the root as a node, and loads it if necessary. The commit writes every loaded node.
     */
    PageNode loadRoot() {
        PageNode node = root;
        if (node == null) {
            node = PageNode.read(space(), rootPage, rootOffset(), /* parent= */ null);
            root = node;
        }
        return node;
    }

    // ---------------------------------------------------------------- reading

    /**
     * Finds a key in committed pages.
     *
     * @return the offset of its leaf element in the mapping, or {@link TreeSearch#NOT_FOUND}
     */
    public long findElement(byte[] key, int keyLength) {
        Check.that(root == null, "the bucket has uncommitted changes");
        return TreeSearch.find(pages, rootOffset(), key, keyLength);
    }

    /** Finds a key in a tree that may have nodes. Null if it does not exist. */
    public @Nullable Entry find(byte[] key, int keyLength) {
        PageNode node = root;
        if (node == null) {
            return committedEntry(findElement(key, keyLength));
        }
        while (!node.isLeaf()) {
            int index = node.searchChild(key, keyLength);
            PageNode child = node.childNode(index);
            if (child == null) {
                long pageOffset = pages.locate(node.childPage(index));
                return committedEntry(TreeSearch.find(pages, pageOffset, key, keyLength));
            }
            node = child;
        }
        int index = node.search(key, keyLength);
        return index < 0 ? null : entry(node, index);
    }

    private @Nullable Entry committedEntry(long element) {
        if (element == TreeSearch.NOT_FOUND) {
            return null;
        }
        MemorySegment map = pages.map();
        return new Entry(
                map,
                LeafPage.keyOffset(map, element),
                LeafPage.keySize(map, element),
                LeafPage.valueSize(map, element),
                LeafPage.isBucket(map, element));
    }

    private static Entry entry(PageNode node, int index) {
        long place = node.materializeKeyValue(index);
        return new Entry(
                node.space.segment(place),
                NodeSpace.offset(place),
                node.keySize(index),
                node.valueSize(index),
                node.isBucket(index));
    }

    /** A key directly followed by its value. */
    public record Entry(
            MemorySegment segment, long offset, int keySize, int valueSize, boolean isBucket) {
        public long valueOffset() {
            return offset + keySize;
        }
    }

    // ---------------------------------------------------------------- changing

    /**
     * Inserts or replaces an element and copies its bytes. The caller must check the sizes.
     *
     * @throws DatabaseException.IncompatibleValue if a value would replace a bucket
     */
    public void put(byte[] key, int keyLength, MemorySegment value, boolean isBucket) {
        Descent found = descend(key, keyLength, isBucket);
        store(found, space().storeLeafElement(key, keyLength, value, isBucket));
    }

    /** Inserts or replaces an element like the method above, but takes the value from an array. */
    public void put(byte[] key, int keyLength, byte[] value, boolean isBucket) {
        Descent found = descend(key, keyLength, isBucket);
        store(found, space().storeLeafElement(key, keyLength, value, isBucket));
    }

    /**
     * Inserts or replaces an element like {@link #put}. The value stays in {@code source}, and is
     * not copied until it is read or the commit writes it.
     */
    public void putFromSource(byte[] key, ValueSource source, int valueIndex) {
        Descent found = descend(key, key.length, /* mayBeBucket= */ false);
        store(found, space().storeLeafElement(key, source, valueIndex));
    }

    /** Finds the key, or the position where it belongs. The next call overwrites the result. */
    private Descent descend(byte[] key, int keyLength, boolean mayBeBucket) {
        Descent descent = space().descent;
        PageNode last = lastLeaf;
        if (last != null
                && last.count() > 0
                && last.compareKey(last.count() - 1, key, keyLength) < 0) {
            descent.skipToEnd(last);
        } else {
            descent.search(this, key, keyLength);
        }
        if (descent.isBucket() && !mayBeBucket) {
            throw new DatabaseException.IncompatibleValue();
        }
        return descent;
    }

    /** Inserts a new element at the position that was found, or replaces the element there. */
    private void store(Descent found, long element) {
        PageNode leaf = found.loadLeaf(this);
        int index = found.index();
        if (index >= 0) {
            leaf.replace(index, element);
        } else {
            leaf.insert(-index - 1, element);
            // The new element is at position -index - 1. Check whether it is the last one of the
            // whole tree.
            if (found.isLastLeaf() && -index == leaf.count()) {
                lastLeaf = leaf;
                hasGrownAtEnd = true;
            }
            if (leaf.count() == 1) {
                leaf.reportEmptiness();
            }
            divideIfCostly(leaf, /* moved= */ leaf.count() + index);
        }
        space().hasPuts = true;
        changeCount++;
    }

    private void divideIfCostly(PageNode leaf, int moved) {
        if (moved > LeafDivision.MOVES_MAX) {
            if (division == null) {
                division = new LeafDivision();
            }
            division.divide(leaf);
            lastLeaf = null;
        }
    }

    /** Undoes the {@link LeafDivision}, whose parts a commit must not see. */
    void joinDividedLeaves() {
        if (division != null) {
            division.joinAll();
            lastLeaf = null;
        }
    }

    /**
     * Whether the key belongs to a bucket or a value, or does not exist. Only for write
     * transactions.
     */
    public Kind kindOf(byte[] key, int keyLength) {
        Descent found = descend(key, keyLength, /* mayBeBucket= */ true);
        if (found.index() < 0) {
            return Kind.MISSING;
        }
        return found.isBucket() ? Kind.BUCKET : Kind.VALUE;
    }

    /** What a key refers to. */
    public enum Kind {
        MISSING,
        VALUE,
        BUCKET
    }

    /**
     * Deletes a key. Does nothing if it does not exist.
     *
     * @throws DatabaseException.IncompatibleValue if it is the name of a bucket
     */
    public void delete(byte[] key, int keyLength) {
        remove(descend(key, keyLength, /* mayBeBucket= */ false));
    }

    private void remove(Descent found) {
        if (found.index() >= 0) {
            PageNode leaf = found.loadLeaf(this);
            leaf.remove(found.index());
            setUnbalanced(leaf.undivided());
            if (leaf.count() == 0) {
                leaf.reportEmptiness();
            }
            divideIfCostly(leaf, /* moved= */ leaf.count() - found.index());
            changeCount++;
        }
    }

    /** Makes the commit check whether the node is now too small. */
    void setUnbalanced(PageNode node) {
        if (!node.unbalanced) {
            node.unbalanced = true;
            unbalanced.add(node);
        }
    }

    /** Makes cursors find their position again. */
    void invalidateCursors() {
        changeCount++;
    }

    /**
     * Returns and forgets the nodes that may be too small. Also forgets the last leaf, which may
     * get merged.
     */
    List<PageNode> takeUnbalanced() {
        List<PageNode> taken =
                unbalanced.isEmpty() ? Collections.emptyList() : new ArrayList<>(unbalanced);
        unbalanced.clear();
        lastLeaf = null;
        return taken;
    }

    // ---------------------------------------------------------------- sub-buckets

    /** Opens a nested bucket. Null if there is none with this name. */
    public @Nullable BucketTree openChild(byte[] name) {
        BucketTree open = openChildren.get(name);
        if (open != null) {
            return open;
        }
        Entry entry = find(name, name.length);
        if (entry == null || !entry.isBucket()) {
            return null;
        }
        if (!entry.segment().equals(pages.map())) {
            throw new IllegalStateException("a bucket put in this transaction is always open");
        }
        BucketTree child =
                ofValue(
                        pages,
                        space,
                        entry.offset() / pages.pageSize(),
                        entry.valueOffset(),
                        entry.valueSize());
        if (space != null) {
            addOpenChild(name, child);
        }
        return child;
    }

    private void addOpenChild(byte[] name, BucketTree child) {
        openChildren.put(name.clone(), child);
        child.parent = this;
    }

    /** Creates an empty inline nested bucket. The caller must check that the name is free. */
    public BucketTree createChild(byte[] name) {
        put(name, name.length, emptyInlineBucket(), /* isBucket= */ true);
        BucketTree child = createEmpty(pages, space());
        addOpenChild(name, child);
        return child;
    }

    /** Removes a nested bucket, including its uncommitted changes, to attach it elsewhere. */
    public BucketTree detachChild(byte[] name) {
        BucketTree child = openChild(name);
        if (child == null) {
            throw new IllegalStateException("no such bucket");
        }
        openChildren.remove(name);
        remove(descend(name, name.length, /* mayBeBucket= */ true));
        // Load the root, so that the commit writes the bucket's header into the new parent even if
        // the content did not change.
        child.loadRoot();
        return child;
    }

    /** Attaches a detached tree under a name. */
    public void attachChild(byte[] name, BucketTree child) {
        put(name, name.length, emptyInlineBucket(), /* isBucket= */ true);
        addOpenChild(name, child);
    }

    /** The value of an empty inline bucket, until the commit writes the real one. */
    private static byte[] emptyInlineBucket() {
        byte[] value = new byte[BucketHeader.SIZE + PageHeader.SIZE];
        PageHeader.write(
                MemorySegment.ofArray(value),
                BucketHeader.SIZE,
                /* id= */ 0,
                PageHeader.LEAF,
                /* count= */ 0,
                /* overflow= */ 0);
        return value;
    }

    /** Deletes a nested bucket with all its content, and frees its pages. */
    public void deleteChild(byte[] name, PageSink sink) {
        BucketTree child = openChild(name);
        if (child == null) {
            throw new IllegalStateException("no such bucket");
        }
        Deque<BucketTree> waiting = new ArrayDeque<>(List.of(child));
        while (!waiting.isEmpty()) {
            BucketTree tree = waiting.pop();
            // If the buckets of a damaged file contain each other, the sink refuses to free a page
            // for the second time.
            tree.freePages(sink);
            tree.openAllChildren();
            waiting.addAll(tree.openChildren.values());
            tree.isDeleted = true;
        }
        openChildren.remove(name);
        remove(descend(name, name.length, /* mayBeBucket= */ true));
    }

    private void openAllChildren() {
        TreeCursor cursor = new TreeCursor(this);
        for (boolean more = cursor.first(); more; more = cursor.next()) {
            if (cursor.isBucket()) {
                var _ = openChild(cursor.keyBytes());
            }
        }
    }

    /** Frees the pages of the committed tree, except those that a merge has already freed. */
    void freePages(PageSink sink) {
        PageNode node = root;
        if (node != null) {
            freeLoadedSubtree(node, sink, /* depth= */ 0);
        } else if (rootPage != INLINE) {
            freeCommittedSubtree(rootPage, sink, /* depth= */ 0);
        }
    }

    private void freeLoadedSubtree(PageNode node, PageSink sink, int depth) {
        if (depth > Pages.DEPTH_MAX) {
            throw TreeSearch.tooDeep(pages, node.page * pages.pageSize());
        }
        if (node.page != 0) {
            sink.free(node.page, node.pageCount);
            node.page = 0;
        }
        if (!node.isLeaf()) {
            for (int i = 0; i < node.count(); i++) {
                PageNode child = node.childNode(i);
                if (child != null) {
                    freeLoadedSubtree(child, sink, depth + 1);
                } else {
                    freeCommittedSubtree(node.childPage(i), sink, depth + 1);
                }
            }
        }
    }

    private void freeCommittedSubtree(long page, PageSink sink, int depth) {
        long offset = pages.locate(page);
        if (depth > Pages.DEPTH_MAX) {
            throw TreeSearch.tooDeep(pages, offset);
        }
        MemorySegment map = pages.map();
        sink.free(page, pages.runLength(offset));
        if (!PageHeader.isLeaf(map, offset)) {
            int count = PageHeader.count(map, offset);
            for (int i = 0; i < count; i++) {
                freeCommittedSubtree(
                        BranchPage.child(map, BranchPage.element(offset, i)), sink, depth + 1);
            }
        }
    }

    /** Nested buckets that this transaction has opened, by name. */
    Map<byte[], BucketTree> openChildren() {
        return openChildren;
    }

    // ---------------------------------------------------------------- commit

    /** Merges nodes that became too small, in this bucket and all open nested buckets. */
    public void rebalance(PageSink sink) {
        forEachOpenTree(tree -> {
            tree.joinDividedLeaves();
            Rebalance.run(tree, sink);
        });
    }

    /** Writes all changed pages of this bucket and all open nested buckets. */
    public void spill(PageSink sink) {
        Spill.run(this, sink);
    }

    /** An estimate of how many pages {@link #spill} will allocate. */
    public long estimatePages() {
        long[] sum = {0};
        forEachOpenTree(tree ->
                sum[0] += tree.root == null ? 0 : tree.root.estimatePages(tree.fillPercent));
        return sum[0];
    }

    /** Visits this bucket and all open ones in it, without recursion: they nest to any depth. */
    private void forEachOpenTree(Consumer<BucketTree> action) {
        Deque<BucketTree> waiting = new ArrayDeque<>();
        for (BucketTree tree = this; tree != null; tree = waiting.poll()) {
            action.accept(tree);
            for (BucketTree child : tree.openChildren.values()) {
                waiting.add(child);
            }
        }
    }

    void setInline() {
        rootPage = INLINE;
    }

    void setRootPage(long page) {
        rootPage = page;
    }
}
