package dev.plinth.pagestore.tree;

import dev.plinth.pagestore.format.BucketHeader;
import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.Map;

/**
 * Writes the changed nodes of a bucket to new pages during a commit, which bbolt calls spilling.
 * The order is children before parents, left before right, and nested buckets (sorted by name)
 * before the bucket itself. {@link Split} divides each node according to the fill level. Each piece
 * gets its own page, with overflow pages if necessary, and the parent lists the pieces instead of
 * the old page. If the root is split, it gets a new root above it.
 *
 * <p>Pages are allocated in the same order as in bbolt. So with the array freelist, the files are
 * identical, byte for byte.
 */
final class Spill {
    private final BucketTree tree;
    private final NodeSpace space;
    private final PageSink sink;
    private final Split split;

    private Spill(BucketTree tree, NodeSpace space, PageSink sink) {
        this.tree = tree;
        this.space = space;
        this.sink = sink;
        this.split = new Split(tree);
    }

    /** A bucket that is written once its remaining nested buckets are. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    private record Waiting(
            byte[] name, BucketTree tree, Iterator<Map.Entry<byte[], BucketTree>> children) {
        Waiting(byte[] name, BucketTree tree) {
            this(name, tree, tree.openChildren().entrySet().iterator());
        }
    }

    static void run(BucketTree top, PageSink sink) {
        // Buckets nest to any depth, so the thread's stack cannot hold the path.
        Deque<Waiting> path = new ArrayDeque<>();
        Waiting current = new Waiting(new byte[0], top);
        while (current.children.hasNext() || !path.isEmpty()) {
            if (current.children.hasNext()) {
                Map.Entry<byte[], BucketTree> child = current.children.next();
                path.push(current);
                current = new Waiting(child.getKey(), child.getValue());
            } else {
                spillNestedBucket(path.element().tree, current.name, current.tree, sink);
                current = path.pop();
            }
        }
        spillOwnNodes(top, sink);
    }

    private static void spillOwnNodes(BucketTree tree, PageSink sink) {
        PageNode root = tree.loadedRoot();
        if (root != null) { // otherwise, this tree has not changed
            // In a damaged tree, the put of a bucket's header can miss its key and divide a leaf.
            tree.joinDividedLeaves();
            tree.setRootPage(new Spill(tree, tree.space(), sink).spillRoot(root));
        }
    }

    private static void spillNestedBucket(
            BucketTree parent, byte[] name, BucketTree child, PageSink sink) {
        if (isInlineable(child)) {
            child.freePages(sink);
            child.setInline();
            parent.put(name, name.length, inlineValue(child), /* isBucket= */ true);
            return;
        }
        spillOwnNodes(child, sink);
        if (child.loadedRoot() != null) {
            byte[] header = new byte[BucketHeader.SIZE];
            MemorySegment segment = MemorySegment.ofArray(header);
            BucketHeader.write(segment, 0, child.rootPage(), child.sequence());
            parent.put(name, name.length, header, /* isBucket= */ true);
        }
    }

    /**
     * Whether the bucket can be stored inline, in its value in the parent bucket. For that, its
     * tree must be a single leaf that has no nested buckets and fills at most a quarter of a page.
     */
    private static boolean isInlineable(BucketTree tree) {
        PageNode root = tree.loadedRoot();
        if (root == null || !root.isLeaf()) {
            return false;
        }
        if (root.serializedBytes() > tree.pages.pageSize() / 4) {
            return false;
        }
        for (int i = 0; i < root.count(); i++) {
            if (root.isBucket(i)) {
                return false;
            }
        }
        return true;
    }

    private static MemorySegment inlineValue(BucketTree tree) {
        PageNode root = tree.loadRoot();
        long bytes = BucketHeader.SIZE + root.serializedBytes();
        ByteArena arena = tree.space().arena;
        long place = arena.reserve(bytes);
        MemorySegment value = arena.segment(place).asSlice(ByteArena.offset(place), bytes);
        BucketHeader.write(value, 0, 0, tree.sequence()); // root page 0 means inline
        root.write(
                value,
                BucketHeader.SIZE,
                /* from= */ 0,
                root.count(),
                /* id= */ 0,
                /* overflow= */ 0);
        return value;
    }

    /** Writes all loaded nodes of the tree, and returns the new root page. */
    private long spillRoot(PageNode root) {
        // If the transaction has appended a key after all others, the last node of each level is a
        // "growing end", where further appends are likely. Split divides such nodes differently.
        boolean isGrowingEnd = tree.hasGrownAtEnd();
        PageNode top = root;
        // Rebalance leaves a root with one child if that was not worth a copy. A change of a nested
        // bucket may have loaded the child since.
        while (!top.isLeaf() && top.count() == 1) {
            PageNode child = top.childNode(0);
            freeOldPage(top);
            if (child == null) {
                return top.childPage(0);
            }
            top = child;
        }
        while (true) {
            spillChildren(top, isGrowingEnd);
            if (top.isCopyable()) {
                return writeAsCopy(top);
            }
            int[] ends = split.pieceEnds(top, /* start= */ 0, isGrowingEnd);
            freeOldPage(top);
            if (ends.length == 1) {
                return write(top, 0, top.count());
            }
            PageNode newRoot = PageNode.empty(space, /* leaf= */ false);
            int from = 0;
            for (int to : ends) {
                newRoot.insert(newRoot.count(), elementFor(top, from, write(top, from, to)));
                from = to;
            }
            space.counters.splits += ends.length - 1;
            top = newRoot;
        }
    }

    private void spillChildren(PageNode node, boolean isGrowingEnd) {
        if (node.isLeaf()) {
            return;
        }
        for (int i = 0; i < node.count(); i++) {
            PageNode child = node.childNode(i);
            if (child != null) {
                i = spillChild(node, i, child, isGrowingEnd && i == node.count() - 1);
            }
        }
    }

    /**
     * Writes a child and lists its pieces in the parent.
     *
     * @return the index of the last piece in the parent
     */
    private int spillChild(PageNode parent, int index, PageNode child, boolean isGrowingEnd) {
        spillChildren(child, isGrowingEnd);
        if (child.isCopyable()) {
            child.movedToPage = writeAsCopy(child);
            return index;
        }
        // The elements before "from" stay in their committed page, which is then not freed.
        int from = split.countKeptElements(child, isGrowingEnd);
        if (from == 0) {
            freeOldPage(child);
        } else if (!isGrowingEnd && moveToNextLeaf(parent, index, child, from)) {
            return index;
        }
        int last = index;
        for (int to : split.pieceEnds(child, from, isGrowingEnd)) {
            long page = write(child, from, to);
            if (from > 0) {
                parent.insert(++last, elementFor(child, from, page));
            } else if (child.keepsFirstKey()) {
                child.movedToPage = page;
            } else {
                parent.replace(index, elementFor(child, from, page));
            }
            from = to;
        }
        space.counters.splits += last - index;
        return last;
    }

    /**
     * Moves a few new elements after a large value to the next leaf, if that is an ordinary one.
     * Otherwise, descending keys would take a page for each commit.
     */
    private boolean moveToNextLeaf(PageNode parent, int index, PageNode leaf, int from) {
        if (index + 1 == parent.count()
                || leaf.serializedBytes(from, leaf.count()) >= tree.pageSize()
                || !Rebalance.tryReadChild(tree, parent, index + 1)) {
            return false;
        }
        PageNode next = parent.readChild(index + 1);
        if (next.isLeaf()) {
            next.prepend(leaf, from);
        }
        return next.isLeaf();
    }

    /** The branch element for a piece that begins with the node's element {@code from}. */
    private long elementFor(PageNode node, int from, long page) {
        // An empty node has no first key.
        return node.count() == 0
                ? space.storeBranchElement(/* keyPlace= */ 0, /* keySize= */ 0, page)
                : space.storeBranchElement(node.keyPlace(from), node.keySize(from), page);
    }

    /** Writes an unchanged node as a copy of its committed page, and returns the new page. */
    private long writeAsCopy(PageNode node) {
        freeOldPage(node);
        long page = sink.allocate(1);
        MemorySegment buffer = sink.buffer();
        node.copy(buffer, sink.bufferOffset(), page);
        sink.onFilled(buffer, sink.bufferOffset(), /* pages= */ 1, /* hasNewBuckets= */ false);
        space.counters.spills++;
        return page;
    }

    private void freeOldPage(PageNode node) {
        if (node.page != 0) {
            sink.free(node.page, node.pageCount);
            node.page = 0;
        }
    }

    /** Writes the node's elements {@code [from, to)} to new pages, and returns the first page. */
    private long write(PageNode node, int from, int to) {
        long bytes = node.serializedBytes(from, to);
        int pageSize = tree.pages.pageSize();
        long runLength = (bytes + pageSize - 1) / pageSize;
        long page = sink.allocate(runLength);
        MemorySegment buffer = sink.buffer();
        long offset = sink.bufferOffset();
        long written = node.write(buffer, offset, from, to, page, runLength - 1);
        Check.that(written == bytes, "a page has %d bytes instead of %d", written, bytes);
        buffer.asSlice(offset + bytes, runLength * pageSize - bytes).fill((byte) 0);
        sink.onFilled(buffer, offset, runLength, !tree.openChildren().isEmpty());
        space.counters.spills++;
        return page;
    }
}
