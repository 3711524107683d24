package dev.plinth.server.backup;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Scan;
import dev.plinth.pagestore.UsedPages;
import dev.plinth.server.backup.archive.Chunk;
import dev.plinth.server.backup.archive.RecordFormat;
import java.nio.ByteBuffer;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads the rows of a revision from the database's history. A <em>row</em> is a key and its value
 * in a bucket, encoded in {@link RecordFormat}. {@link JournalFile} uses this to rebuild the
 * journal's entries at a start. One thread.
 */
final class RevisionRows implements AutoCloseable {
    private final ReadTransaction transaction;
    private final Scan scan = new Scan();
    private final ByteView value = new ByteView();
    private ByteBuffer rows = ByteBuffer.allocate(0);

    RevisionRows(Backend backend) {
        this.transaction = backend.flushedRead();
    }

    /**
     * Returns the rows of a revision, followed by the rows in {@code others}. The result is valid
     * until the next call.
     *
     * @param expectedBytes the size that the revision's rows had; 0 to read none
     * @return null if a compaction has deleted some of the revision's rows
     */
    @Nullable Chunk read(long revision, int expectedBytes, ByteBuffer others) {
        if (rows.capacity() < expectedBytes + others.remaining()) {
            rows = ByteBuffer.allocate(2 * (expectedBytes + others.remaining()));
        }
        rows.clear();
        if (expectedBytes > 0) {
            UsedPages used = new UsedPages();
            Bucket keys = Objects.requireNonNull(transaction.bucket(SchemaBucket.KEY.nameBytes()));
            copyRows(scan.cursor(keys, used), revision, expectedBytes);
            // Verify the checksums of the pages now that their bytes are copied.
            used.recheck();
        }
        return rows.position() == expectedBytes
                ? new Chunk(rows.put(others).array(), rows.position())
                : null;
    }

    private void copyRows(Cursor cursor, long revision, int expectedBytes) {
        boolean more =
                cursor.seek(RevisionKey.encode(revision, /* sub= */ 0, /* tombstone= */ false));
        for (; more && rows.position() < expectedBytes; more = cursor.next()) {
            byte[] key = cursor.keyBytes();
            cursor.value(value);
            int end = rows.position() + RecordFormat.ROW_HEADER_BYTES + key.length + value.length();
            if (RevisionKey.mainOf(key) != revision || end > expectedBytes) {
                return;
            }
            RecordFormat.putRowHeader(rows, SchemaBucket.KEY, key.length, value.length());
            value.copyTo(0, rows.put(key).array(), rows.position(), value.length());
            rows.position(end);
        }
    }

    @Override
    public void close() {
        scan.close();
        transaction.close();
    }
}
