package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;

/**
 * Implements copy-on-write for the nodes of the {@link KeyIndex}. A <em>publication</em> shows the
 * writer's changes to readers. Each node has a <em>stamp</em>, the number of the publication for
 * which it was created. No reader can see a node with the current stamp, so the writer changes and
 * frees it in place. An older node is copied, and freed only after its last reader.
 *
 * <p>Stamps increase with each publication, and jump ahead with each revision. So a stamp also
 * tells readers that a node has not changed since some revision.
 *
 * <p>Any thread may call {@link #firstStampAfter}. Only the writer may call the other methods.
 */
final class TreeNodes {
    /** A node that would grow beyond this is split in two. */
    static final int NODE_MAX_BYTES = 1536;

    /** The low bits of a stamp count the publications within a revision, as of a compaction. */
    private static final int PUBLICATION_BITS = 20;

    /** All higher revisions share the stamps of this one, so that no stamp overflows. */
    private static final long STAMPED_REVISION_MAX = 1L << (62 - PUBLICATION_BITS);

    final IndexMemory memory;
    private final RetiredBlocks retired;
    private long stamp = 1;

    /** The first revision written since the index was loaded. Loaded nodes have no higher one. */
    private volatile long firstWrittenRevision = Long.MAX_VALUE;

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

    /** Call this before writing a change. No revision in the index may be higher. */
    void beforeWrite(long revision) {
        stamp = Math.max(stamp, firstStampOf(revision));
        if (revision < firstWrittenRevision) {
            firstWrittenRevision = revision;
        }
    }

    /** Call this before adding stored revisions, which may come in any order. */
    void beforeLoad() {
        firstWrittenRevision = Long.MAX_VALUE;
    }

    /** A node with a lower stamp than the result has no later change below it. */
    long firstStampAfter(long revision) {
        return revision < firstWrittenRevision
                ? 0
                : firstStampOf(Math.min(revision, STAMPED_REVISION_MAX) + 1);
    }

    private static long firstStampOf(long revision) {
        return Math.min(revision, STAMPED_REVISION_MAX) << PUBLICATION_BITS;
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
