package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * Removes the revisions that a compaction drops from the B+tree of the {@link KeyIndex}, one leaf
 * at a time. Removes empty leaves and merges small ones with a neighbour. Only the index's writer
 * may use it.
 *
 * <p>A {@code ref} identifies a node in {@link IndexMemory}. The node is at offset {@code o} of
 * slab {@code s}, a large piece of native memory, and {@code at} is the compaction's revision.
 * Readers may still use the old nodes, so changes go to copies, and {@code release} frees a node
 * once that is safe. A long key or separator owns further blocks, which {@link LongKeys#release}
 * frees.
 */
final class IndexCompaction {
    private static final int MERGE_BELOW_BYTES = TreeNodes.NODE_MAX_BYTES / 3;

    private final TreeNodes nodes;
    private final IndexMemory memory;
    private final RecordCursor cursor;
    private final HistoryCutter cutter;
    private final LeafEntries leafEntries = new LeafEntries();
    private final BranchEntries branchEntries = new BranchEntries();
    private byte @Nullable [] next;

    IndexCompaction(TreeNodes nodes, RetiredBlocks retired) {
        this.nodes = nodes;
        this.memory = nodes.memory;
        this.cursor = new RecordCursor(memory);
        this.cutter = new HistoryCutter(memory, retired);
    }

    /** Start of the leaf after the one just compacted; null at the end. */
    byte @Nullable [] next() {
        return next;
    }

    /** Compacts the leaf that contains {@code from}. Returns the new root, 0 for an empty tree. */
    int compact(int root, byte[] from, long at) {
        next = null;
        if (root == 0) {
            return 0;
        }
        int compacted = compactNode(root, from, /* bound= */ null, at);
        // Replace a root that has only one child by that child.
        while (compacted != 0 && isSingleChild(compacted)) {
            int old = compacted;
            compacted = IndexNode.child(memory.slab(old), IndexMemory.offset(old), 0);
            nodes.release(old);
        }
        return compacted;
    }

    /**
     * Compacts the leaf below {@code ref} that contains the key {@code from}, and sets {@link
     * #next}. Returns the node that replaces {@code ref}; 0 if nothing is left of it.
     *
     * @param bound the lowest key after this node; null if it is the last one
     */
    private int compactNode(int ref, byte[] from, byte @Nullable [] bound, long at) {
        MemorySegment s = memory.slab(ref);
        long o = IndexMemory.offset(ref);
        if (IndexNode.isLeaf(s, o)) {
            next = bound == null ? null : LongKeys.load(bound, memory);
            return compactLeaf(ref, s, o, at);
        }
        int i = IndexNode.childIndex(memory, s, o, from);
        byte[] childBound =
                i + 1 < IndexNode.count(s, o) ? IndexNode.separatorOf(s, o, i + 1) : bound;
        int child = IndexNode.child(s, o, i);
        int compacted = compactNode(child, from, childBound, at);
        if (compacted == child) {
            return ref;
        }
        if (compacted != 0 && nodes.usedOf(compacted) >= MERGE_BELOW_BYTES) {
            return nodes.patchBranch(ref, s, o, i, compacted);
        }
        branchEntries.clear();
        branchEntries.addAll(s, o, new byte[0]);
        if (compacted == 0) {
            // Drop the separator before the removed child. The first child has none, so then the
            // second child, which becomes the first, loses its own.
            if (branchEntries.count() > 1) {
                LongKeys.release(branchEntries.separator(Math.max(1, i)), nodes);
            }
            branchEntries.remove(i);
        } else {
            branchEntries.set(i, compacted, nodes.liveOf(compacted));
            mergeChild(s, o, i, compacted);
        }
        nodes.release(ref);
        int count = branchEntries.count();
        return count == 0 ? 0 : branchEntries.build(0, count, memory, nodes.stamp());
    }

    /**
     * Merges {@code child}, the new version of the branch's child {@code i}, with a neighbour if
     * both fit into one node. Updates {@link #branchEntries}. Even two small nodes may not fit,
     * because their keys may share a shorter prefix than those of each node alone.
     */
    private void mergeChild(MemorySegment s, long o, int i, int child) {
        int count = IndexNode.count(s, o);
        int left = i + 1 < count ? i : i - 1;
        if (left < 0) {
            return;
        }
        int first = left == i ? child : IndexNode.child(s, o, left);
        int second = left == i ? IndexNode.child(s, o, left + 1) : child;
        // Leave a quarter free, so that the merged node need not be split again soon.
        if (nodes.usedOf(first) + nodes.usedOf(second) > TreeNodes.NODE_MAX_BYTES * 3 / 4) {
            return;
        }
        MemorySegment a = memory.slab(first);
        long p = IndexMemory.offset(first);
        MemorySegment b = memory.slab(second);
        long q = IndexMemory.offset(second);
        int merged;
        if (IndexNode.isLeaf(a, p)) {
            leafEntries.clear();
            leafEntries.addAll(a, p, 0, IndexNode.count(a, p));
            leafEntries.addAll(b, q, 0, IndexNode.count(b, q));
            if (leafEntries.leafBytes(0, leafEntries.count()) > TreeNodes.NODE_MAX_BYTES) {
                return;
            }
            LongKeys.release(branchEntries.separator(left + 1), nodes);
            merged = leafEntries.build(0, leafEntries.count(), memory, nodes.stamp());
        } else {
            BranchEntries both = new BranchEntries();
            both.addAll(a, p, new byte[0]);
            both.addAll(b, q, IndexNode.separatorOf(s, o, left + 1));
            if (both.branchBytes(0, both.count()) > TreeNodes.NODE_MAX_BYTES) {
                return;
            }
            merged = both.build(0, both.count(), memory, nodes.stamp());
        }
        nodes.release(first);
        nodes.release(second);
        branchEntries.set(left, merged, nodes.liveOf(merged));
        branchEntries.remove(left + 1);
    }

    private int compactLeaf(int ref, MemorySegment s, long o, long at) {
        int count = IndexNode.count(s, o);
        leafEntries.clear();
        boolean changed = false;
        for (int i = 0; i < count; i++) {
            long from = IndexNode.recordAt(s, IndexNode.entryAt(s, o, i));
            long to = IndexNode.entryAt(s, o, i + 1);
            cursor.open(s, from, to); // at the newest revision in the key's record
            // The common case: a key with one revision only goes if that is an old tombstone.
            boolean single = cursor.overflow() == 0 && cursor.position() == to;
            boolean stays =
                    single ? !cursor.tombstone || cursor.main >= at : !cutter.cut(s, from, to, at);
            if (stays) {
                leafEntries.addAll(s, o, i, i + 1);
                continue;
            }
            changed = true;
            if (!single && cutter.length() > 0) {
                leafEntries.add(IndexNode.keyOf(s, o, i), cutter.copy());
            } else {
                LongKeys.release(IndexNode.keyOf(s, o, i), nodes);
            }
        }
        if (!changed) {
            return ref;
        }
        nodes.release(ref);
        int left = leafEntries.count();
        return left == 0 ? 0 : leafEntries.build(0, left, memory, nodes.stamp());
    }

    private boolean isSingleChild(int ref) {
        MemorySegment s = memory.slab(ref);
        long o = IndexMemory.offset(ref);
        return !IndexNode.isLeaf(s, o) && IndexNode.count(s, o) == 1;
    }
}
