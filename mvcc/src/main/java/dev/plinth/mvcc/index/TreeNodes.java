package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;

/**
 * Implements copy-on-write for the nodes of the {@link KeyIndex}. A <em>publication</em> shows the
 * writer's changes to readers. Each node has a <em>stamp</em>, the number of the publication for
 * which it was created. No reader can see a node with the current stamp, so the writer changes and
 * frees it in place. An older node is copied, and freed only after its last reader. Only the writer
 * may use this class.
 */
final class TreeNodes {
    /** A node that would grow beyond this is split in two. */
    static final int NODE_MAX_BYTES = 1536;

    final IndexMemory memory;
    private final RetiredBlocks retired;
    private long stamp = 1;

    TreeNodes(IndexMemory memory, RetiredBlocks retired) {
        this.memory = memory;
        this.retired = retired;
    }

    /** The stamp of nodes created since the last publication. */
    long stamp() {
        return stamp;
    }

    /** Begins a new stamp, because readers may be able to reach all existing nodes from now on. */
    void publish() {
        stamp++;
    }

    /**
     * Frees a block that has left the tree: a node, or the separate block of a long key. If it was
     * published, it is only freed after its last reader.
     */
    void release(int ref) {
        if (IndexNode.stamp(memory.slab(ref), IndexMemory.offset(ref)) == stamp) {
            memory.free(ref);
        } else {
            retired.add(ref);
        }
    }

    /** Number of keys below a node that are not deleted. */
    int liveCountOf(int ref) {
        return IndexNode.liveCount(memory.slab(ref), IndexMemory.offset(ref));
    }

    int usedBytesOf(int ref) {
        return IndexNode.usedBytes(memory.slab(ref), IndexMemory.offset(ref));
    }

    /**
     * Replaces child {@code i} of a branch. {@code slab} and {@code offset} are the branch's place
     * in native memory. Copies the branch, unless the writer created it since the last publication.
     *
     * @return the branch or its copy
     */
    int replaceChild(int branchRef, MemorySegment slab, long offset, int i, int child) {
        int live = liveCountOf(child);
        int delta = live - IndexNode.childLiveCount(slab, offset, i);
        if (IndexNode.stamp(slab, offset) == stamp) {
            IndexNode.setChild(slab, offset, i, child);
            IndexNode.setChildLiveCount(slab, offset, i, live);
            IndexNode.setLiveCount(slab, offset, IndexNode.liveCount(slab, offset) + delta);
            return branchRef;
        }
        int used = IndexNode.usedBytes(slab, offset);
        int copy = memory.allocate(used);
        MemorySegment copySlab = memory.slab(copy);
        long copyOffset = IndexMemory.offset(copy);
        // Skip the first four bytes, in which the allocator keeps the block's size.
        MemorySegment.copy(slab, offset + 4, copySlab, copyOffset + 4, used - 4);
        IndexNode.setStamp(copySlab, copyOffset, stamp);
        IndexNode.setChild(copySlab, copyOffset, i, child);
        IndexNode.setChildLiveCount(copySlab, copyOffset, i, live);
        IndexNode.setLiveCount(
                copySlab, copyOffset, IndexNode.liveCount(copySlab, copyOffset) + delta);
        release(branchRef);
        return copy;
    }
}
