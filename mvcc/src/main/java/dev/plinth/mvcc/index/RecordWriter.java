package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Locale;

/**
 * Creates the record with a key's revisions for the {@link KeyIndex}, in the format that {@link
 * RecordCursor} shows: either a first record, or an existing one with a newer revision added. One
 * thread.
 */
final class RecordWriter {
    /** A longer record moves to a separate block when the key gets its next revision. */
    static final int INLINE_MAX_BYTES = 192;

    private final IndexMemory memory;
    private final RecordCursor cursor;
    private final RecordBuffer record = new RecordBuffer();

    /** Create revision of the key in the record written last. */
    long create;

    long version;

    RecordWriter(IndexMemory memory) {
        this.memory = memory;
        this.cursor = new RecordCursor(memory);
    }

    int length() {
        return record.length();
    }

    /** An array that starts with the record written last. Valid until the next one. */
    byte[] array() {
        return record.array();
    }

    byte[] copy() {
        return Arrays.copyOf(record.array(), record.length());
    }

    /** Writes the record of a key's first revision. */
    void first(long main, int sub, boolean tombstone, long newCreate, long newVersion) {
        record.clear();
        create = newCreate;
        version = newVersion;
        newest(main, sub, tombstone, 0);
    }

    /**
     * Adds a revision to the record in {@code [from, to)}.
     *
     * @param storedVersion the version in the database. It is used, together with {@code
     *     storedCreate}, if it is higher than the record implies, because revisions in between are
     *     missing
     * @throws IllegalStateException if it is not greater than the newest one there
     */
    void next(
            MemorySegment s,
            long from,
            long to,
            long main,
            int sub,
            boolean tombstone,
            long storedCreate,
            long storedVersion) {
        record.clear();
        cursor.open(s, from, to);
        if (main < cursor.main || (main == cursor.main && sub <= cursor.sub)) {
            throw new IllegalStateException(
                    String.format(
                            Locale.ROOT,
                            "revision %d.%d of a key is not above its last one, %d.%d",
                            main,
                            sub,
                            cursor.main,
                            cursor.sub));
        }
        create = cursor.tombstone ? main : cursor.create;
        version = cursor.tombstone ? 1 : cursor.version + 1;
        if (storedVersion > version) {
            create = storedCreate;
            version = storedVersion;
        }
        int length = (int) (to - from);
        if (length > INLINE_MAX_BYTES) {
            newest(main, sub, tombstone, moveToBlock(s, from, length));
            return;
        }
        newest(main, sub, tombstone, cursor.overflow());
        // What was the newest revision is now described relative to the new one.
        long head = (main - cursor.main) << 2;
        record.putVarint(head | (cursor.tombstone ? 2 : 0) | (cursor.sub != 0 ? 1 : 0));
        if (cursor.sub != 0) {
            record.putVarint(cursor.sub);
        }
        if (tombstone && !cursor.tombstone) {
            record.putVarint(cursor.main - cursor.create);
            record.putVarint(cursor.version);
        }
        record.put(s, cursor.position(), (int) (to - cursor.position()));
    }

    /** Returns the reference of the new block. */
    private int moveToBlock(MemorySegment s, long from, int length) {
        int block = memory.allocate(8 + length);
        MemorySegment b = memory.slab(block);
        long at = IndexMemory.offset(block);
        b.set(IndexMemory.INT, at + 4, length);
        MemorySegment.copy(s, from, b, at + 8, length);
        return block;
    }

    private void newest(long main, int sub, boolean tombstone, int overflow) {
        record.putByte(
                (tombstone ? RecordCursor.TOMBSTONE : 0)
                        | (overflow != 0 ? RecordCursor.OVERFLOW : 0));
        if (overflow != 0) {
            record.putInt(overflow);
        }
        record.putVarint(main);
        record.putVarint(sub);
        if (!tombstone) {
            record.putVarint(main - create);
            record.putVarint(version);
        }
    }
}
