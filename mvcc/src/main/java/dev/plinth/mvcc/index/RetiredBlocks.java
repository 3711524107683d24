package dev.plinth.mvcc.index;

import java.util.Arrays;

/**
 * Delays freeing the memory blocks that have left the {@link KeyIndex}, until no reader of an older
 * version can still use them. Each published version has an <em>epoch</em>, a number that only
 * increases. The blocks that new readers cannot reach from the same epoch on form a <em>batch</em>.
 * There are two ring buffers, oldest first: one with the blocks' references, and one with the epoch
 * and size of each batch. Their sizes are powers of two.
 */
final class RetiredBlocks {
    private final IndexMemory memory;
    private int[] refs = new int[256];
    private int refHead;
    private int refCount;
    private long[] batchEpochs = new long[64];
    private int[] batchSizes = new int[64];
    private int batchHead;
    private int batchCount;

    /** Number of blocks added since the last {@link #seal}. */
    private int openBatch;

    RetiredBlocks(IndexMemory memory) {
        this.memory = memory;
    }

    /** Adds a block that will be unreachable after the next publication. */
    void add(int ref) {
        memory.retire(ref);
        if (refCount == refs.length) {
            refs = unrolled(refs, refHead, refs.length * 2);
            refHead = 0;
        }
        refs[(refHead + refCount++) & (refs.length - 1)] = ref;
        openBatch++;
    }

    /**
     * Makes a batch of the blocks added since the last call. They are unreachable from {@code
     * epoch} on.
     */
    void seal(long epoch) {
        if (openBatch == 0) {
            return;
        }
        if (batchCount == batchSizes.length) {
            int size = batchSizes.length;
            long[] epochs = new long[size * 2];
            for (int i = 0; i < size; i++) {
                epochs[i] = batchEpochs[(batchHead + i) & (size - 1)];
            }
            batchSizes = unrolled(batchSizes, batchHead, size * 2);
            batchEpochs = epochs;
            batchHead = 0;
        }
        int at = (batchHead + batchCount++) & (batchSizes.length - 1);
        batchEpochs[at] = epoch;
        batchSizes[at] = openBatch;
        openBatch = 0;
    }

    /** Frees all blocks that readers of epoch {@code minimumPinned} and later cannot reach. */
    void free(long minimumPinned) {
        while (batchCount > 0 && batchEpochs[batchHead] <= minimumPinned) {
            for (int i = batchSizes[batchHead]; i > 0; i--) {
                memory.freeRetired(refs[refHead]);
                refHead = (refHead + 1) & (refs.length - 1);
                refCount--;
            }
            batchHead = (batchHead + 1) & (batchSizes.length - 1);
            batchCount--;
        }
    }

    /** Number of blocks that are not freed yet. */
    int waiting() {
        return refCount;
    }

    /** Copies a full ring to a larger array, with its oldest element, at {@code head}, first. */
    private static int[] unrolled(int[] ring, int head, int size) {
        int[] result = Arrays.copyOf(ring, size);
        int first = ring.length - head;
        System.arraycopy(ring, head, result, 0, first);
        System.arraycopy(ring, 0, result, first, head);
        return result;
    }
}
