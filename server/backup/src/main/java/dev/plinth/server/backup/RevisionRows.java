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
 * Reads the rows of a revision from the database's history. {@link JournalFile} uses this to
 * rebuild the journal's entries at a start. One thread.
 */
final class RevisionRows implements AutoCloseable {
    private final ReadTransaction read;
    private final Scan scan = new Scan();
    private final ByteView value = new ByteView();
    private ByteBuffer rows = ByteBuffer.allocate(0);

    RevisionRows(Backend backend) {
        this.read = backend.flushedRead();
    }

    /**
     * Returns the rows of a revision, followed by the rows in {@code others}. The result is valid
     * until the next call.
     *
     * @param bytes the size that the revision's rows had; 0 to read none
     * @return null if a compaction has deleted some of the revision's rows
     */
    @Nullable Chunk read(long revision, int bytes, ByteBuffer others) {
        if (rows.capacity() < bytes + others.remaining()) {
            rows = ByteBuffer.allocate(2 * (bytes + others.remaining()));
        }
        rows.clear();
        if (bytes > 0) {
            UsedPages used = new UsedPages();
            Bucket keys = Objects.requireNonNull(read.bucket(SchemaBucket.KEY.nameBytes()));
            add(scan.cursor(keys, used), revision, bytes);
            // Verify the checksums of the pages now that their bytes are copied.
            used.recheck();
        }
        return rows.position() == bytes
                ? new Chunk(rows.put(others).array(), rows.position())
                : null;
    }

    private void add(Cursor cursor, long revision, int bytes) {
        boolean more =
                cursor.seek(RevisionKey.encode(revision, /* sub= */ 0, /* tombstone= */ false));
        for (; more && rows.position() < bytes; more = cursor.next()) {
            byte[] key = cursor.keyBytes();
            cursor.value(value);
            int end = rows.position() + RecordFormat.ROW_BYTES + key.length + value.length();
            if (RevisionKey.mainOf(key) != revision || end > bytes) {
                return;
            }
            RecordFormat.putRow(rows, SchemaBucket.KEY, key.length, value.length());
            value.copyTo(0, rows.put(key).array(), rows.position(), value.length());
            rows.position(end);
        }
    }

    @Override
    public void close() {
        scan.close();
        read.close();
    }
}
