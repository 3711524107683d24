package dev.plinth.server.backup.archive;

import dev.plinth.mvcc.backend.SchemaBucket;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes the content of a backup's objects. A part of a copy is a series of rows. A
 * delta is a series of entries, each with the rows that it has written to the database. Numbers are
 * big-endian.
 *
 * <pre>
 *   entry   size of all of it (4)  index (8)  checksum (4)  revision (8)  time (8)  rows
 *   row     bucket (1)  size of the key (4)  size of the value, or -1 to delete (4)  key  value
 * </pre>
 */
public final class RecordFormat {
    /** Size of an entry without rows. */
    public static final int ENTRY_HEADER_BYTES = 32;

    /** Size of a row without key and value. */
    public static final int ROW_HEADER_BYTES = 9;

    /** The value's size in a row that deletes its key. */
    public static final int DELETED = -1;

    /** A bucket is stored as its index in this list, so the list may only grow at its end. */
    private static final List<SchemaBucket> BUCKETS =
            List.of(
                    SchemaBucket.KEY,
                    SchemaBucket.LEASE,
                    SchemaBucket.META,
                    SchemaBucket.AUTH,
                    SchemaBucket.AUTH_ROLES,
                    SchemaBucket.AUTH_USERS,
                    SchemaBucket.ALARM,
                    SchemaBucket.CLUSTER,
                    SchemaBucket.MEMBERS,
                    SchemaBucket.MEMBERS_REMOVED);

    /** Receives rows. */
    public interface RowConsumer {
        /**
         * Receives one row.
         *
         * @param value null if the key is deleted
         */
        void row(SchemaBucket bucket, MemorySegment key, @Nullable MemorySegment value);
    }

    /** An entry of a delta, with its encoded rows. */
    public record Entry(Moment moment, ByteBuffer rows) {}

    private RecordFormat() {}

    /** Writes the start of an entry of {@code size} bytes. */
    public static void putEntryHeader(
            ByteBuffer out, int size, long index, int checksum, long revision, long millis) {
        out.putInt(size).putLong(index).putInt(checksum).putLong(revision).putLong(millis);
    }

    /** The moment of the entry that starts at {@code at}. */
    public static Moment moment(ByteBuffer in, int at) {
        return new Moment(
                in.getLong(at + 4), in.getInt(at + 12), in.getLong(at + 16), in.getLong(at + 24));
    }

    /** Writes the start of a row. Key and value must follow. */
    public static void putRowHeader(
            ByteBuffer out, SchemaBucket bucket, int keyBytes, int valueBytes) {
        out.put((byte) BUCKETS.indexOf(bucket)).putInt(keyBytes).putInt(valueBytes);
    }

    /**
     * Returns the size of the row that starts at {@code at} if it is a revision of a key, which
     * means a row of the bucket named "key". Returns 0 for any other row.
     */
    public static int revisionBytes(ByteBuffer in, int at) {
        return in.get(at) == BUCKETS.indexOf(SchemaBucket.KEY)
                ? ROW_HEADER_BYTES + in.getInt(at + 1) + in.getInt(at + 5)
                : 0;
    }

    /**
     * Splits the content of a delta into its entries. The object's name is only for the error
     * message.
     */
    public static List<Entry> entries(String name, byte[] content) throws BadObjectException {
        ByteBuffer in = ByteBuffer.wrap(content);
        List<Entry> entries = new ArrayList<>();
        for (int at = 0; at < content.length; ) {
            int left = content.length - at;
            int size = left < ENTRY_HEADER_BYTES ? 0 : in.getInt(at);
            if (size < ENTRY_HEADER_BYTES || size > left) {
                throw new BadObjectException(name, "is damaged: no entry at offset " + at);
            }
            entries.add(
                    new Entry(
                            moment(in, at),
                            in.slice(at + ENTRY_HEADER_BYTES, size - ENTRY_HEADER_BYTES)));
            at += size;
        }
        return entries;
    }

    /**
     * Passes all rows in a buffer to {@code receiver}. The object's name is only for the error
     * message.
     */
    public static void forEachRow(String name, ByteBuffer in, RowConsumer receiver)
            throws IOException {
        MemorySegment memory = MemorySegment.ofBuffer(in);
        for (int at = 0; at < in.limit(); ) {
            int keyAt = at + ROW_HEADER_BYTES;
            // If the row is cut off within its header, keyBytes becomes 0, which fails the check
            // below.
            int bucket = keyAt > in.limit() ? -1 : in.get(at);
            int keyBytes = bucket < 0 ? 0 : in.getInt(at + 1);
            int valueBytes = bucket < 0 ? 0 : in.getInt(at + 5);
            long end = (long) keyAt + keyBytes + Math.max(valueBytes, 0);
            if (bucket >= BUCKETS.size()
                    || keyBytes <= 0
                    || valueBytes < DELETED
                    || end > in.limit()) {
                // Do not throw a BadObjectException, because the caller would then try other
                // objects. The checksum was right, and the receiver has already got the earlier
                // rows.
                throw new IOException(name + " has no row at offset " + (in.arrayOffset() + at));
            }
            receiver.row(
                    BUCKETS.get(bucket),
                    memory.asSlice(keyAt, keyBytes),
                    valueBytes == DELETED ? null : memory.asSlice(keyAt + keyBytes, valueBytes));
            at = (int) end;
        }
    }
}
