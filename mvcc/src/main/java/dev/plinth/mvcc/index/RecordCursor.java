package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;

/**
 * Iterates over the revisions of one key in the {@link KeyIndex}, newest first. They are encoded in
 * the key's <em>record</em>, and the fields of this cursor describe the current one: {@code main}
 * is the revision of its transaction, {@code sub} its number within that, and {@code create} and
 * {@code version} are as in etcd. One thread can reuse a cursor without allocation.
 *
 * <p>A record is self-contained. When a revision is added, only the previously newest one is
 * encoded again; the older part is copied unchanged. The format:
 *
 * <pre>
 *   byte    flags        1: the newest revision is a tombstone   2: more revisions in a block
 *   u32     overflow     reference of that block                        (only with flag 2)
 *   varint  main, sub    the newest revision
 *   varint  main - create, version                                      (only for a put)
 *   for each older revision in this record, newest first:
 *     varint  (newer.main - main) &lt;&lt; 2 | tombstone &lt;&lt; 1 | sub != 0
 *     varint  sub                                                       (only if not 0)
 *     varint  main - create, version         (only for a put directly before a tombstone)
 * </pre>
 *
 * <p>A put directly before another put belongs to the same life of the key: it has the same create
 * revision, and its version is one lower. When a record becomes too long, it moves to one of the
 * {@link HistoryBlocks} unchanged, and the key keeps a record with a single revision that refers to
 * it. A compaction copies these records up to the oldest revision that stays.
 */
final class RecordCursor {
    static final int TOMBSTONE = 1;
    static final int OVERFLOW = 2;

    private final IndexMemory memory;
    private MemorySegment segment = MemorySegment.NULL;
    private long position;
    private long end;
    private int overflowBlock;

    long main;
    int sub;
    boolean tombstone;
    long create;
    long version;

    /** How many blocks searches have looked at. Tests measure the work with it. */
    long examinedBlocks;

    RecordCursor(IndexMemory memory) {
        this.memory = memory;
    }

    /** Moves to the newest revision of the record in {@code [from, to)}. */
    void open(MemorySegment record, long from, long to) {
        segment = record;
        position = from;
        end = to;
        int flags = segment.get(IndexMemory.BYTE, position++);
        overflowBlock = 0;
        if ((flags & OVERFLOW) != 0) {
            overflowBlock = segment.get(IndexMemory.INT, position);
            position += 4;
        }
        main = readVarint();
        sub = (int) readVarint();
        tombstone = (flags & TOMBSTONE) != 0;
        if (!tombstone) {
            create = main - readVarint();
            version = readVarint();
        }
    }

    /** Moves to the next older revision. Returns false if there is none. */
    boolean next() {
        if (position == end) {
            if (overflowBlock == 0) {
                return false;
            }
            openBlock(overflowBlock);
            return true;
        }
        long head = readVarint();
        boolean newerIsTombstone = tombstone;
        main -= head >>> 2;
        tombstone = (head & 2) != 0;
        sub = (head & 1) != 0 ? (int) readVarint() : 0;
        if (!tombstone) {
            if (newerIsTombstone) {
                create = main - readVarint();
                version = readVarint();
            } else {
                version--;
            }
        }
        return true;
    }

    /**
     * Moves to the newest revision whose main revision is at most {@code mainMax}. The cursor must
     * be on the key's newest revision. Returns false if there is no such revision. Blocks that have
     * only newer revisions are skipped unread.
     */
    boolean seek(long mainMax) {
        while (canSkipRecord(mainMax)) {
            int block = overflowBlock;
            for (int far = HistoryBlocks.shortcut(memory, block);
                    far != 0 && newestRevisionInBlock(far) > mainMax;
                    far = HistoryBlocks.shortcut(memory, block)) {
                block = far;
            }
            openBlock(block);
        }
        while (main > mainMax) {
            if (!next()) {
                return false;
            }
        }
        return true;
    }

    /**
     * Whether a search for {@code mainMax} can skip this record, because even the next older block
     * begins above {@code mainMax}.
     */
    boolean canSkipRecord(long mainMax) {
        return overflowBlock != 0
                && main > mainMax
                && newestRevisionInBlock(overflowBlock) > mainMax;
    }

    /** Whether the next older revision, if there is one, is in another block. */
    boolean isLastInRecord() {
        return position == end;
    }

    /** Whether there is no older revision. */
    boolean isOldest() {
        return isLastInRecord() && overflowBlock == 0;
    }

    /** The block with the revisions older than this record; 0 if there is none. */
    int overflowBlock() {
        return overflowBlock;
    }

    /** Position after this revision, where the older ones of the record start. */
    long position() {
        return position;
    }

    /** Moves to the newest revision in an overflow block. */
    void openBlock(int ref) {
        long start = HistoryBlocks.recordAt(ref);
        open(memory.slab(ref), start, start + HistoryBlocks.recordLength(memory, ref));
    }

    /** The newest main revision in an overflow block. Does not move the cursor. */
    private long newestRevisionInBlock(int ref) {
        MemorySegment slab = memory.slab(ref);
        examinedBlocks++;
        long at = HistoryBlocks.recordAt(ref);
        int flags = slab.get(IndexMemory.BYTE, at++);
        return varintAt(slab, (flags & OVERFLOW) != 0 ? at + 4 : at);
    }

    private long readVarint() {
        byte b = segment.get(IndexMemory.BYTE, position++);
        if (b >= 0) {
            return b;
        }
        long value = b & 0x7F;
        for (int shift = 7; shift < 64; shift += 7) {
            b = segment.get(IndexMemory.BYTE, position++);
            value |= (long) (b & 0x7F) << shift;
            if (b >= 0) {
                return value;
            }
        }
        throw new IllegalStateException("varint longer than 64 bits in the index");
    }

    static long varintAt(MemorySegment slab, long at) {
        long value = 0;
        for (int shift = 0; shift < 64; shift += 7) {
            byte b = slab.get(IndexMemory.BYTE, at++);
            value |= (long) (b & 0x7F) << shift;
            if (b >= 0) {
                return value;
            }
        }
        throw new IllegalStateException("varint longer than 64 bits in the index");
    }
}
