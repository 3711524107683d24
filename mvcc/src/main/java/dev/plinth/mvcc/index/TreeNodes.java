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
     * Frees a node, or a block of a long key, that has left the tree. If it was published, it is
     * only freed after its last reader.
     */
    void release(int ref) {
        if (IndexNode.stamp(memory.slab(ref), IndexMemory.offset(ref)) == stamp) {
            memory.free(ref);
        } else {
            retired.add(ref);
        }
    }

    /** Number of keys below a node that are not deleted. */
    int liveOf(int ref) {
        return IndexNode.live(memory.slab(ref), IndexMemory.offset(ref));
    }

    /** Number of bytes that a node uses. */
    int usedOf(int ref) {
        return IndexNode.used(memory.slab(ref), IndexMemory.offset(ref));
    }

    /**
     * Replaces child {@code i} of a branch, which is at offset {@code o} of slab {@code s}. Copies
     * the branch, unless the writer created it since the last publication.
     *
     * @return the branch or its copy
     */
    int patchBranch(int ref, MemorySegment s, long o, int i, int child) {
        int live = liveOf(child);
        int delta = live - IndexNode.childLive(s, o, i);
        if (IndexNode.stamp(s, o) == stamp) {
            IndexNode.child(s, o, i, child);
            IndexNode.childLive(s, o, i, live);
            IndexNode.live(s, o, IndexNode.live(s, o) + delta);
            return ref;
        }
        int used = IndexNode.used(s, o);
        int copy = memory.allocate(used);
        MemorySegment t = memory.slab(copy);
        long p = IndexMemory.offset(copy);
        // Skip the first four bytes, in which the allocator keeps the block's size.
        MemorySegment.copy(s, o + 4, t, p + 4, used - 4);
        IndexNode.stamp(t, p, stamp);
        IndexNode.child(t, p, i, child);
        IndexNode.childLive(t, p, i, live);
        IndexNode.live(t, p, IndexNode.live(t, p) + delta);
        release(ref);
        return copy;
    }
}
