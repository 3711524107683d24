package dev.plinth.mvcc.index;

import static dev.plinth.mvcc.index.IndexMemory.BYTE;
import static dev.plinth.mvcc.index.IndexMemory.INT;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/**
 * Stores the ends of long keys outside the nodes of the {@link KeyIndex}, because every put copies
 * nodes. That includes the separators, which are the keys in branch nodes.
 *
 * <p>Nodes contain <em>stored keys</em>. Up to {@value #HEAD_BYTES} bytes, that is the key itself.
 * For a longer key, it is that many bytes (the head) and a reference to the rest (the tail). A
 * plain comparison with a stored key gives the right order unless both keys are long, so a search
 * for a short key never looks at a tail.
 *
 * <p>A tail is a chain of blocks that are no larger than a node, so that any other key can reuse
 * their memory later. It never changes and belongs to one stored key, which may move from node to
 * node. Whoever drops that key from the tree must {@link #release} it. A block has this layout:
 *
 * <pre>
 *   0  u32  block size   (IndexMemory's)
 *   4  u32  next block   0 for none
 *   8  u32  bytes of the tail in this and all further blocks
 *  16  u64  stamp        the index version for which the block was created
 *  24       bytes
 * </pre>
 */
final class LongKeys {
    /**
     * The length of a head. It is small enough for a node to hold two stored keys, and Kubernetes'
     * keys are shorter.
     */
    static final int HEAD_BYTES = 512;

    private static final int NEXT_BLOCK_OFFSET = 4;
    private static final int REMAINING_BYTES_OFFSET = 8;
    private static final int DATA_OFFSET = 24;
    private static final int TAIL_BYTES_PER_BLOCK = TreeNodes.NODE_MAX_BYTES - DATA_OFFSET;

    private LongKeys() {}

    /** Whether a key, stored or not, has a tail. */
    static boolean isLong(int keyLength) {
        return keyLength > HEAD_BYTES;
    }

    /** Returns the stored form of a key, with a new tail if it is long. */
    static byte[] store(byte[] key, TreeNodes nodes) {
        if (!isLong(key.length)) {
            return key;
        }
        // Write the blocks from last to first, so that each can refer to the next.
        int next = 0;
        int lastBlockOffset =
                (key.length - HEAD_BYTES - 1) / TAIL_BYTES_PER_BLOCK * TAIL_BYTES_PER_BLOCK;
        for (int from = HEAD_BYTES + lastBlockOffset;
                from >= HEAD_BYTES;
                from -= TAIL_BYTES_PER_BLOCK) {
            int length = Math.min(TAIL_BYTES_PER_BLOCK, key.length - from);
            int block = nodes.memory.allocate(DATA_OFFSET + length);
            MemorySegment slab = nodes.memory.slab(block);
            long offset = IndexMemory.offset(block);
            slab.set(INT, offset + NEXT_BLOCK_OFFSET, next);
            slab.set(INT, offset + REMAINING_BYTES_OFFSET, key.length - from);
            IndexNode.setStamp(slab, offset, nodes.stamp());
            MemorySegment.copy(key, from, slab, BYTE, offset + DATA_OFFSET, length);
            next = block;
        }
        byte[] stored = Arrays.copyOf(key, HEAD_BYTES + Integer.BYTES);
        MemorySegment.ofArray(stored).set(INT, HEAD_BYTES, next);
        return stored;
    }

    /** Returns the complete key. */
    static byte[] load(byte[] stored, IndexMemory memory) {
        int block = tailOf(stored);
        if (block == 0) {
            return stored;
        }
        int rest = memory.slab(block).get(INT, IndexMemory.offset(block) + REMAINING_BYTES_OFFSET);
        byte[] key = Arrays.copyOf(stored, HEAD_BYTES + rest);
        for (int at = HEAD_BYTES; block != 0; at += TAIL_BYTES_PER_BLOCK) {
            MemorySegment slab = memory.slab(block);
            long offset = IndexMemory.offset(block);
            MemorySegment.copy(
                    slab,
                    BYTE,
                    offset + DATA_OFFSET,
                    key,
                    at,
                    Math.min(TAIL_BYTES_PER_BLOCK, key.length - at));
            block = slab.get(INT, offset + NEXT_BLOCK_OFFSET);
        }
        return key;
    }

    /** Frees the tail of a stored key, if it has one, once no reader can reach it. */
    static void release(byte[] stored, TreeNodes nodes) {
        int block = tailOf(stored);
        while (block != 0) {
            int next =
                    nodes.memory
                            .slab(block)
                            .get(INT, IndexMemory.offset(block) + NEXT_BLOCK_OFFSET);
            nodes.release(block);
            block = next;
        }
    }

    private static int tailOf(byte[] stored) {
        return isLong(stored.length) ? MemorySegment.ofArray(stored).get(INT, HEAD_BYTES) : 0;
    }

    /** Length of the common prefix of two different stored keys, as far as it is in their heads. */
    static int commonPrefixLength(byte[] first, byte[] second) {
        return Math.min(HEAD_BYTES, Arrays.mismatch(first, second));
    }

    /**
     * Returns the shortest key that sorts after {@code left} and not after {@code right}. All three
     * are in their stored form, and a long result gets a new tail.
     */
    static byte[] separator(byte[] left, byte[] right, TreeNodes nodes) {
        int common = commonPrefixLength(left, right);
        if (common < HEAD_BYTES) {
            return Arrays.copyOf(right, common + 1);
        }
        byte[] whole = load(right, nodes.memory);
        return store(
                Arrays.copyOf(whole, Arrays.mismatch(load(left, nodes.memory), whole) + 1), nodes);
    }

    /**
     * Compares a complete long key with a stored long key that has the same first {@code from}
     * bytes.
     *
     * @param stored the memory that contains the rest of the stored key, from offset {@code at} on
     */
    static int compare(
            MemorySegment key, int from, MemorySegment stored, long at, IndexMemory memory) {
        int headBytes = HEAD_BYTES - from;
        int order = comparePart(key, from, stored, at, headBytes);
        int block = stored.get(INT, at + headBytes);
        long position = HEAD_BYTES;
        while (order == 0 && block != 0) {
            MemorySegment slab = memory.slab(block);
            long offset = IndexMemory.offset(block);
            int length =
                    Math.min(TAIL_BYTES_PER_BLOCK, slab.get(INT, offset + REMAINING_BYTES_OFFSET));
            order = comparePart(key, position, slab, offset + DATA_OFFSET, length);
            position += length;
            block = slab.get(INT, offset + NEXT_BLOCK_OFFSET);
        }
        return order != 0 ? order : Long.compare(key.byteSize(), position);
    }

    /**
     * Compares {@code length} bytes of a key, starting at {@code from}, with the bytes at {@code
     * otherOffset}. If the key ends earlier and is equal so far, it is the lower one.
     */
    private static int comparePart(
            MemorySegment key, long from, MemorySegment other, long otherOffset, int length) {
        long to = Math.min(key.byteSize(), from + length);
        long mismatchAt =
                MemorySegment.mismatch(key, from, to, other, otherOffset, otherOffset + length);
        if (mismatchAt < 0) {
            return 0;
        }
        return from + mismatchAt == to
                ? -1
                : Byte.compareUnsigned(
                        key.get(BYTE, from + mismatchAt),
                        other.get(BYTE, otherOffset + mismatchAt));
    }
}
