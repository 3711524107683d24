package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * Removes the revisions that a compaction drops from the B+tree of the {@link KeyIndex}, one leaf
 * at a time. Removes empty leaves and merges small ones with a neighbour. Only the index's writer
 * may use it.
 *
 * <p>A {@code ref} identifies a node in {@link IndexMemory}. The node is at an {@code offset} in a
 * {@code slab}, a large piece of native memory. Readers may still use the old nodes, so changes go
 * to copies, and {@code release} frees a node once that is safe. A long key or separator owns
 * further blocks, which {@link LongKeys#release} frees.
 */
final class IndexCompaction {
    private static final int MERGE_BELOW_BYTES = TreeNodes.NODE_MAX_BYTES / 3;

    private final TreeNodes nodes;
    private final IndexMemory memory;
    private final RecordCursor cursor;
    private final HistoryCutter cutter;
    private final LeafEntries leafEntries = new LeafEntries();
    private final BranchEntries branchEntries = new BranchEntries();
    private byte @Nullable [] nextKey;

    /** The last compaction that has removed a key which was deleted in its own revision. */
    private long lastRevisionWithRemovedDeletion = -1;

    IndexCompaction(TreeNodes nodes, RetiredBlocks retired) {
        this.nodes = nodes;
        this.memory = nodes.memory;
        this.cursor = new RecordCursor(memory);
        this.cutter = new HistoryCutter(memory, retired);
    }

    /** Start of the leaf after the one just compacted; null at the end. */
    byte @Nullable [] nextKey() {
        return nextKey;
    }

    boolean hasRemovedDeletionAt(long compactRevision) {
        return lastRevisionWithRemovedDeletion == compactRevision;
    }

    /** Compacts the leaf that contains {@code from}. Returns the new root, 0 for an empty tree. */
    int compact(int root, byte[] from, long compactRevision) {
        nextKey = null;
        if (root == 0) {
            return 0;
        }
        int compacted = compactNode(root, from, /* bound= */ null, compactRevision);
        // Replace a root that has only one child by that child.
        while (compacted != 0 && hasSingleChild(compacted)) {
            int old = compacted;
            compacted = IndexNode.child(memory.slab(old), IndexMemory.offset(old), 0);
            nodes.release(old);
        }
        return compacted;
    }

    /**
     * Compacts the leaf below {@code ref} that contains the key {@code from}, and sets {@link
     * #nextKey}. Returns the node that replaces {@code ref}; 0 if nothing is left of it.
     *
     * @param bound the lowest key after this node; null if it is the last one
     */
    private int compactNode(int ref, byte[] from, byte @Nullable [] bound, long compactRevision) {
        MemorySegment slab = memory.slab(ref);
        long offset = IndexMemory.offset(ref);
        if (IndexNode.isLeaf(slab, offset)) {
            nextKey = bound == null ? null : LongKeys.load(bound, memory);
            return compactLeaf(ref, slab, offset, compactRevision);
        }
        int i = IndexNode.childIndex(memory, slab, offset, from);
        byte[] childBound =
                i + 1 < IndexNode.count(slab, offset)
                        ? IndexNode.separatorOf(slab, offset, i + 1)
                        : bound;
        int child = IndexNode.child(slab, offset, i);
        int compacted = compactNode(child, from, childBound, compactRevision);
        if (compacted == child) {
            return ref;
        }
        if (compacted != 0 && nodes.usedBytesOf(compacted) >= MERGE_BELOW_BYTES) {
            return nodes.replaceChild(ref, slab, offset, i, compacted);
        }
        branchEntries.clear();
        branchEntries.addAll(slab, offset, new byte[0]);
        if (compacted == 0) {
            // Release the separator before the removed child. The first child has no separator, so
            // if that child is removed, release the separator of the second, which takes its place.
            if (branchEntries.count() > 1) {
                LongKeys.release(branchEntries.separator(Math.max(1, i)), nodes);
            }
            branchEntries.remove(i);
        } else {
            branchEntries.set(i, compacted, nodes.liveCountOf(compacted));
            mergeChild(slab, offset, i, compacted);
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
    private void mergeChild(MemorySegment slab, long offset, int i, int child) {
        int count = IndexNode.count(slab, offset);
        int left = i + 1 < count ? i : i - 1;
        if (left < 0) {
            return;
        }
        int first = left == i ? child : IndexNode.child(slab, offset, left);
        int second = left == i ? IndexNode.child(slab, offset, left + 1) : child;
        // Leave a quarter free, so that the merged node need not be split again soon.
        if (nodes.usedBytesOf(first) + nodes.usedBytesOf(second)
                > TreeNodes.NODE_MAX_BYTES * 3 / 4) {
            return;
        }
        MemorySegment firstSlab = memory.slab(first);
        long firstOffset = IndexMemory.offset(first);
        MemorySegment secondSlab = memory.slab(second);
        long secondOffset = IndexMemory.offset(second);
        int merged;
        if (IndexNode.isLeaf(firstSlab, firstOffset)) {
            leafEntries.clear();
            leafEntries.addAll(firstSlab, firstOffset, 0, IndexNode.count(firstSlab, firstOffset));
            leafEntries.addAll(
                    secondSlab, secondOffset, 0, IndexNode.count(secondSlab, secondOffset));
            if (leafEntries.leafBytes(0, leafEntries.count()) > TreeNodes.NODE_MAX_BYTES) {
                return;
            }
            LongKeys.release(branchEntries.separator(left + 1), nodes);
            merged = leafEntries.build(0, leafEntries.count(), memory, nodes.stamp());
        } else {
            BranchEntries both = new BranchEntries();
            both.addAll(firstSlab, firstOffset, new byte[0]);
            both.addAll(secondSlab, secondOffset, IndexNode.separatorOf(slab, offset, left + 1));
            if (both.branchBytes(0, both.count()) > TreeNodes.NODE_MAX_BYTES) {
                return;
            }
            merged = both.build(0, both.count(), memory, nodes.stamp());
        }
        nodes.release(first);
        nodes.release(second);
        branchEntries.set(left, merged, nodes.liveCountOf(merged));
        branchEntries.remove(left + 1);
    }

    private int compactLeaf(int ref, MemorySegment slab, long offset, long compactRevision) {
        int count = IndexNode.count(slab, offset);
        leafEntries.clear();
        boolean changed = false;
        for (int i = 0; i < count; i++) {
            long from = IndexNode.recordAt(slab, IndexNode.entryAt(slab, offset, i));
            long to = IndexNode.entryAt(slab, offset, i + 1);
            cursor.open(slab, from, to); // at the newest revision in the key's record
            // In the common case, a key has one revision, and is removed only if that is a
            // tombstone up to the compaction. Otherwise, cut() drops the outdated revisions, and
            // returns whether there were any.
            boolean hasOneRevision = cursor.overflowBlock() == 0 && cursor.position() == to;
            boolean isDeletedAtCompaction = cursor.tombstone && cursor.main == compactRevision;
            boolean isUnchanged =
                    hasOneRevision
                            ? !cursor.tombstone || cursor.main > compactRevision
                            : !cutter.cut(slab, from, to, compactRevision);
            if (isUnchanged) {
                leafEntries.addAll(slab, offset, i, i + 1);
                continue;
            }
            changed = true;
            if (!hasOneRevision && cutter.newRecordLength() > 0) {
                leafEntries.add(IndexNode.keyOf(slab, offset, i), cutter.copyOfNewRecord());
            } else {
                LongKeys.release(IndexNode.keyOf(slab, offset, i), nodes);
                if (isDeletedAtCompaction) {
                    lastRevisionWithRemovedDeletion = compactRevision;
                }
            }
        }
        if (!changed) {
            return ref;
        }
        nodes.release(ref);
        int remaining = leafEntries.count();
        return remaining == 0 ? 0 : leafEntries.build(0, remaining, memory, nodes.stamp());
    }

    private boolean hasSingleChild(int ref) {
        MemorySegment slab = memory.slab(ref);
        long offset = IndexMemory.offset(ref);
        return !IndexNode.isLeaf(slab, offset) && IndexNode.count(slab, offset) == 1;
    }
}
