package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;

/**
 * The layout of the blocks that hold the older records of a key, with static accessors. The record
 * in a block refers to the next older block, so a key's blocks form a chain. 0 stands for no block.
 *
 * <pre>
 *   u32  block size      (IndexMemory's)
 *   u32  record length
 *        record          (RecordCursor)
 *   u32  shortcut        an older block of the chain
 *   u32  depth           the number of blocks from this one to the oldest, including both
 * </pre>
 *
 * <p>The shortcuts span 1, 3, 7, 15, ... blocks, like the digits of skew binary numbers. So a
 * search of n blocks visits O(log n), and a new block changes no older one. A saved index contains
 * only the records.
 */
final class HistoryBlocks {
    private static final int HEADER_BYTES = 8;
    private static final int TRAILER_BYTES = 8;

    private HistoryBlocks() {}

    /** Copies a record to a new block, and returns it. The older blocks must be stored already. */
    static int store(IndexMemory memory, MemorySegment source, long from, int length) {
        int older = olderBlockOf(source, from);
        int once = shortcut(memory, older);
        int twice = shortcut(memory, once);
        boolean areSpansEqual =
                depth(memory, older) - depth(memory, once)
                        == depth(memory, once) - depth(memory, twice);
        int block = memory.allocate(HEADER_BYTES + length + TRAILER_BYTES);
        MemorySegment slab = memory.slab(block);
        long at = recordAt(block);
        slab.set(IndexMemory.INT, at - 4, length);
        MemorySegment.copy(source, from, slab, at, length);
        slab.set(IndexMemory.INT, at + length, areSpansEqual ? twice : older);
        slab.set(IndexMemory.INT, at + length + 4, depth(memory, older) + 1);
        return block;
    }

    /** The block in which the record at {@code from} continues. */
    static int olderBlockOf(MemorySegment record, long from) {
        boolean continues = (record.get(IndexMemory.BYTE, from) & RecordCursor.OVERFLOW) != 0;
        return continues ? record.get(IndexMemory.INT, from + 1) : 0;
    }

    /** The offset of a block's record in its slab. */
    static long recordAt(int block) {
        return IndexMemory.offset(block) + HEADER_BYTES;
    }

    static int recordLength(IndexMemory memory, int block) {
        return memory.slab(block).get(IndexMemory.INT, recordAt(block) - 4);
    }

    static int shortcut(IndexMemory memory, int block) {
        return trailerField(memory, block, 0);
    }

    private static int depth(IndexMemory memory, int block) {
        return trailerField(memory, block, 4);
    }

    private static int trailerField(IndexMemory memory, int block, int offset) {
        return block == 0
                ? 0
                : memory.slab(block)
                        .get(
                                IndexMemory.INT,
                                recordAt(block) + recordLength(memory, block) + offset);
    }
}
