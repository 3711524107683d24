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
 * reference of that block comes next; 0 stands for no block.
 */
final class HistoryCutter {
    /** If {@link #blocks} has grown beyond this length, it is not reused for the next key. */
    private static final int REUSED_ARRAY_LENGTH_MAX = 1024;

    private final IndexMemory memory;
    private final RetiredBlocks retired;
    private final RecordCursor cursor;
    private final RecordBuffer newRecord = new RecordBuffer();

    /** The blocks that the search has reached, newest first. */
    private int[] blocks = new int[16];

    private int blockCount;

    /**
     * How many blocks stay, the last of them perhaps shortened; 0 if only revisions in the index's
     * leaf stay; -1 if no revision stays.
     */
    private int keptBlocks;

    /** Where the oldest revision that stays ends, in the last block that stays or in the leaf. */
    private long keptEndOffset;

    HistoryCutter(IndexMemory memory, RetiredBlocks retired) {
        this.memory = memory;
        this.retired = retired;
        this.cursor = new RecordCursor(memory);
    }

    /** Size of the shortened record; 0 if the key has no revisions left. */
    int newRecordLength() {
        return newRecord.length();
    }

    /** Returns a copy of the shortened record. */
    byte[] copyOfNewRecord() {
        return Arrays.copyOf(newRecord.array(), newRecord.length());
    }

    /**
     * Shortens the record at {@code [from, to)} of a slab for a compaction. Its old blocks are
     * freed after their last reader. Returns false if all revisions stay; there is no new record
     * then.
     */
    boolean cut(MemorySegment slab, long from, long to, long compactRevision) {
        newRecord.clear();
        blockCount = 0;
        keptBlocks = -1;
        cursor.open(slab, from, to);
        int firstBlock = cursor.overflowBlock();
        boolean endsWithTombstone = cursor.tombstone && cursor.main == compactRevision;
        long newestEndOffset = cursor.position();
        boolean isCut = findCutPoint(compactRevision);
        // If only that tombstone would stay, the key goes. No read can see it, and a full index
        // must get room from the compaction that follows a large delete.
        if (endsWithTombstone && keptBlocks == 0 && keptEndOffset == newestEndOffset) {
            keptBlocks = -1;
            isCut = true;
        }
        if (isCut) {
            if (keptBlocks >= 0) {
                shorten(slab, from, to);
            }
            retireChain(firstBlock);
        }
        if (blocks.length > REUSED_ARRAY_LENGTH_MAX) {
            blocks = new int[16];
        }
        return isCut;
    }

    /**
     * Finds the oldest revision that stays, and sets {@link #keptBlocks} and {@link #keptEndOffset}
     * to it. These changes stay:
     *
     * <ul>
     *   <li>All changes after {@code compactRevision}.
     *   <li>If the key changed in {@code compactRevision} itself: its last change in that revision.
     *       If that revision has tombstones of the key, also all changes from the first tombstone
     *       on.
     *   <li>Otherwise: the newest change before {@code compactRevision}, unless it is a tombstone.
     * </ul>
     *
     * @return whether any revision must be dropped
     */
    private boolean findCutPoint(long compactRevision) {
        // Skip the records whose revisions are all newer than the compaction.
        while (cursor.canSkipRecord(compactRevision)) {
            openNextBlock();
        }
        // The loop goes from newer to older changes; cursor.main is the revision of the current
        // one. Everything newer than the oldest change that stays is kept too.
        boolean sawChangeAtCompaction = false;
        while (true) {
            boolean stays =
                    cursor.main == compactRevision
                            ? !sawChangeAtCompaction || cursor.tombstone
                            : cursor.main > compactRevision
                                    || (!sawChangeAtCompaction && !cursor.tombstone);
            if (stays) {
                keptBlocks = blockCount;
                keptEndOffset = cursor.position();
            }
            if (cursor.main < compactRevision) {
                return !stays || !cursor.isOldest();
            }
            sawChangeAtCompaction |= cursor.main == compactRevision;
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
        int block = cursor.overflowBlock();
        blocks[blockCount++] = block;
        cursor.openBlock(block);
    }

    /**
     * Writes the new record with the revisions that stay. Readers may still use the old blocks, so
     * those that stay are copied. The oldest is copied first, because each copy refers to the next
     * older one.
     */
    private void shorten(MemorySegment slab, long from, long to) {
        int olderBlock = 0;
        for (int i = keptBlocks - 1; i >= 0; i--) {
            MemorySegment blockSlab = memory.slab(blocks[i]);
            long start = HistoryBlocks.recordAt(blocks[i]);
            int length = HistoryBlocks.recordLength(memory, blocks[i]);
            copyRecord(
                    blockSlab,
                    start,
                    i == keptBlocks - 1 ? keptEndOffset : start + length,
                    olderBlock);
            olderBlock =
                    HistoryBlocks.store(
                            memory,
                            MemorySegment.ofArray(newRecord.array()),
                            /* from= */ 0,
                            newRecord.length());
        }
        copyRecord(slab, from, keptBlocks == 0 ? keptEndOffset : to, olderBlock);
    }

    /**
     * Copies {@code [from, to)}, the beginning of a record, into {@link #newRecord}, and makes the
     * copy continue in {@code olderBlock}.
     */
    private void copyRecord(MemorySegment slab, long from, long to, int olderBlock) {
        int flags = slab.get(IndexMemory.BYTE, from);
        boolean hadOlder = (flags & RecordCursor.OVERFLOW) != 0;
        long rest = from + (hadOlder ? 5 : 1);
        newRecord.clear();
        int tombstone = flags & RecordCursor.TOMBSTONE;
        newRecord.putByte(tombstone | (olderBlock != 0 ? RecordCursor.OVERFLOW : 0));
        if (olderBlock != 0) {
            newRecord.putInt(olderBlock);
        }
        newRecord.put(slab, rest, (int) (to - rest));
    }

    /** Lets the chain of blocks that begins with {@code first} be freed after its last reader. */
    private void retireChain(int first) {
        int block = first;
        while (block != 0) {
            retired.add(block);
            cursor.openBlock(block);
            block = cursor.overflowBlock();
        }
    }
}
