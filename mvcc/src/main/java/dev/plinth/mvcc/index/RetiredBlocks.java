package dev.plinth.mvcc.index;

import java.util.Arrays;

/**
 * Delays freeing the memory blocks that have left the {@link KeyIndex}, until no reader of an older
 * version can still use them. Each published version has an <em>epoch</em>, a number that only
 * increases. A <em>batch</em> consists of the blocks that became unreachable in the same epoch.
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
    private int openBatchSize;

    RetiredBlocks(IndexMemory memory) {
        this.memory = memory;
    }

    /** Adds a block that the next published version will no longer contain. */
    void add(int ref) {
        memory.retire(ref);
        if (refCount == refs.length) {
            refs = copyToLargerRing(refs, refHead, refs.length * 2);
            refHead = 0;
        }
        refs[(refHead + refCount++) & (refs.length - 1)] = ref;
        openBatchSize++;
    }

    /**
     * Makes a batch of the blocks added since the last call. They are unreachable from {@code
     * epoch} on.
     */
    void seal(long epoch) {
        if (openBatchSize == 0) {
            return;
        }
        if (batchCount == batchSizes.length) {
            int size = batchSizes.length;
            long[] epochs = new long[size * 2];
            for (int i = 0; i < size; i++) {
                epochs[i] = batchEpochs[(batchHead + i) & (size - 1)];
            }
            batchSizes = copyToLargerRing(batchSizes, batchHead, size * 2);
            batchEpochs = epochs;
            batchHead = 0;
        }
        int at = (batchHead + batchCount++) & (batchSizes.length - 1);
        batchEpochs[at] = epoch;
        batchSizes[at] = openBatchSize;
        openBatchSize = 0;
    }

    /** Frees all blocks that readers of {@code oldestReaderEpoch} and later epochs cannot reach. */
    void free(long oldestReaderEpoch) {
        while (batchCount > 0 && batchEpochs[batchHead] <= oldestReaderEpoch) {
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
    int pendingBlocks() {
        return refCount;
    }

    /**
     * Copies a full ring to a larger array. The oldest element moves from {@code head} to index 0.
     */
    private static int[] copyToLargerRing(int[] ring, int head, int size) {
        int[] result = Arrays.copyOf(ring, size);
        int first = ring.length - head;
        System.arraycopy(ring, head, result, 0, first);
        System.arraycopy(ring, 0, result, first, head);
        return result;
    }
}
