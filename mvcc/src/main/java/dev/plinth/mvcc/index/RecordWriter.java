package dev.plinth.mvcc.index;

import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.Locale;

/**
 * Creates the record with a key's revisions for the {@link KeyIndex}, in the format that {@link
 * RecordCursor} shows: either a first record, or an existing one with a newer revision added. A
 * record has its newest revision in full, and each older one as a difference. A revision consists
 * of {@code main}, the number of its transaction, and {@code sub}, the number of the change within
 * that. Only one thread may use a writer.
 */
final class RecordWriter {
    /** A longer record moves to a separate block when the key gets its next revision. */
    static final int INLINE_MAX_BYTES = 192;

    private final IndexMemory memory;
    private final RecordCursor cursor;
    private final RecordBuffer record = new RecordBuffer();

    /** Create revision of the key in the record written last. */
    long create;

    /** Version of the key in the record written last. */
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
    void writeFirst(long main, int sub, boolean tombstone, long newCreate, long newVersion) {
        record.clear();
        create = newCreate;
        version = newVersion;
        writeNewest(main, sub, tombstone, /* overflow= */ 0);
    }

    /**
     * Writes a new record: the existing one at {@code [from, to)} in {@code source}, with a newer
     * revision added.
     *
     * @param storedVersion the version in the database. Normally, the version and the create
     *     revision follow from the existing record. If {@code storedVersion} is higher, revisions
     *     in between are missing, and the stored values are used instead
     * @throws IllegalStateException if the revision is not greater than the newest one in the
     *     existing record
     */
    void writeWithNewRevision(
            MemorySegment source,
            long from,
            long to,
            long main,
            int sub,
            boolean tombstone,
            long storedCreate,
            long storedVersion) {
        record.clear();
        cursor.open(source, from, to);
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
            writeNewest(main, sub, tombstone, HistoryBlocks.store(memory, source, from, length));
            return;
        }
        writeNewest(main, sub, tombstone, cursor.overflowBlock());
        // Encode the formerly newest revision relative to the new one: the distance between them,
        // one bit that marks a tombstone, and one bit that says that a sub-revision follows.
        long head = (main - cursor.main) << 2;
        record.putVarint(head | (cursor.tombstone ? 2 : 0) | (cursor.sub != 0 ? 1 : 0));
        if (cursor.sub != 0) {
            record.putVarint(cursor.sub);
        }
        // A reader derives a put's create revision and version from the next newer put. If a
        // tombstone follows instead, they must be stored.
        if (tombstone && !cursor.tombstone) {
            record.putVarint(cursor.main - cursor.create);
            record.putVarint(cursor.version);
        }
        record.put(source, cursor.position(), (int) (to - cursor.position()));
    }

    /**
     * Writes the beginning of a record: its flags and its newest revision.
     *
     * @param overflow the reference of the block with older revisions; 0 if there is none
     */
    private void writeNewest(long main, int sub, boolean tombstone, int overflow) {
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
