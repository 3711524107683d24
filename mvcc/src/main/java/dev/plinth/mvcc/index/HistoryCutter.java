package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/**
 * Removes the revisions that a compaction drops from one key's record in the {@link KeyIndex}. A
 * record lists the key's revisions, newest first, and a long one continues in a chain of blocks.
 * The dropped revisions are always the oldest ones, and {@link RecordCursor}'s format describes
 * each revision relative to newer ones only. So a record is cut by copying its beginning, and
 * nothing needs to be unpacked, however long the history is.
 *
 * <p>A record begins with a byte of flags. If older revisions follow in a block, the 4-byte
 * reference of that block comes next; 0 stands for no block. A block has its size and its record's
 * length, 4 bytes each, and then that record.
 */
final class HistoryCutter {
    /** If {@link #blocks} has grown beyond this length, it is not reused for the next key. */
    private static final int REUSED_ARRAY_LENGTH_MAX = 1024;

    private final IndexMemory memory;
    private final RetiredBlocks retired;
    private final RecordCursor cursor;
    private final RecordBuffer record = new RecordBuffer();

    /** The blocks that the search has reached, newest first. */
    private int[] blocks = new int[16];

    private int blockCount;

    /**
     * How many blocks stay, the last of them perhaps shortened; 0 if only revisions in the index's
     * leaf stay; -1 if no revision stays.
     */
    private int stayingBlocks;

    /** Where the oldest revision that stays ends, in the last block that stays or in the leaf. */
    private long end;

    HistoryCutter(IndexMemory memory, RetiredBlocks retired) {
        this.memory = memory;
        this.retired = retired;
        this.cursor = new RecordCursor(memory);
    }

    /** Size of the shortened record; 0 if the key has no revisions left. */
    int length() {
        return record.length();
    }

    /** Returns a copy of the shortened record. */
    byte[] copy() {
        return Arrays.copyOf(record.array(), record.length());
    }

    /**
     * Shortens the record at {@code [from, to)} in slab {@code s} for a compaction at revision
     * {@code at}. Its old blocks are freed after their last reader. Returns false if all revisions
     * stay; there is no new record then.
     */
    boolean cut(MemorySegment s, long from, long to, long at) {
        record.clear();
        blockCount = 0;
        stayingBlocks = -1;
        cursor.open(s, from, to);
        int first = cursor.overflow();
        boolean isCut = findEnd(at);
        if (isCut) {
            if (stayingBlocks >= 0) {
                shorten(s, from, to);
            }
            retireChain(first);
        }
        if (blocks.length > REUSED_ARRAY_LENGTH_MAX) {
            blocks = new int[16];
        }
        return isCut;
    }

    /**
     * Finds the oldest revision that stays, and sets {@link #stayingBlocks} and {@link #end} to it.
     * All revisions after {@code at} stay. If the key changed in revision {@code at} itself, the
     * last change there stays too, and everything back to the oldest tombstone there. Otherwise,
     * the newest change before {@code at} stays, unless it is a tombstone.
     *
     * @return whether any revision must be dropped
     */
    private boolean findEnd(long at) {
        // Skip the records whose revisions are all newer than the compaction.
        while (cursor.skipsRecord(at)) {
            openNextBlock();
        }
        boolean isChangedAtCompaction = false;
        while (true) {
            boolean stays =
                    cursor.main == at
                            ? !isChangedAtCompaction || cursor.tombstone
                            : cursor.main > at || (!isChangedAtCompaction && !cursor.tombstone);
            if (stays) {
                stayingBlocks = blockCount;
                end = cursor.position();
            }
            if (cursor.main < at) {
                return !stays || !cursor.isOldest();
            }
            isChangedAtCompaction |= cursor.main == at;
            if (cursor.isOldest()) {
                return !stays;
            }
            if (cursor.isLastInRecord()) {
                openNextBlock();
            } else {
                cursor.next();
            }
        }
    }

    private void openNextBlock() {
        if (blockCount == blocks.length) {
            blocks = Arrays.copyOf(blocks, blockCount * 2);
        }
        int block = cursor.overflow();
        blocks[blockCount++] = block;
        cursor.openBlock(block);
    }

    /**
     * Writes the new record with the revisions that stay. Readers may still use the old blocks, so
     * those that stay are copied, oldest first, each with a reference to the copy before.
     */
    private void shorten(MemorySegment s, long from, long to) {
        int older = 0;
        for (int i = stayingBlocks - 1; i >= 0; i--) {
            MemorySegment b = memory.slab(blocks[i]);
            long start = IndexMemory.offset(blocks[i]) + 8;
            int length = b.get(IndexMemory.INT, start - 4);
            copyRecord(b, start, i == stayingBlocks - 1 ? end : start + length, older);
            older = storeInBlock();
        }
        copyRecord(s, from, stayingBlocks == 0 ? end : to, older);
    }

    /**
     * Makes the beginning of a record, {@code [from, to)}, the new record. Its reference to the
     * block with older revisions becomes {@code older}.
     */
    private void copyRecord(MemorySegment s, long from, long to, int older) {
        int flags = s.get(IndexMemory.BYTE, from);
        boolean hadOlder = (flags & RecordCursor.OVERFLOW) != 0;
        long rest = from + (hadOlder ? 5 : 1);
        record.clear();
        int tombstone = flags & RecordCursor.TOMBSTONE;
        record.putByte(tombstone | (older != 0 ? RecordCursor.OVERFLOW : 0));
        if (older != 0) {
            record.putInt(older);
        }
        record.put(s, rest, (int) (to - rest));
    }

    /** Copies the new record to a new block, and returns the reference of that block. */
    private int storeInBlock() {
        int block = memory.allocate(8 + record.length());
        MemorySegment b = memory.slab(block);
        long at = IndexMemory.offset(block);
        b.set(IndexMemory.INT, at + 4, record.length());
        MemorySegment.copy(record.array(), 0, b, IndexMemory.BYTE, at + 8, record.length());
        return block;
    }

    /** Lets the chain of blocks that begins with {@code first} be freed after its last reader. */
    private void retireChain(int first) {
        int block = first;
        while (block != 0) {
            retired.add(block);
            cursor.openBlock(block);
            block = cursor.overflow();
        }
    }
}
