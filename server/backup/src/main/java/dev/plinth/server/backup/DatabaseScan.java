package dev.plinth.server.backup;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Scan;
import dev.plinth.pagestore.UsedPages;
import dev.plinth.server.backup.archive.Chunk;
import dev.plinth.server.backup.archive.RecordFormat;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads all rows of a database in parts, each in its own short transaction. This is for a backup's
 * full copy. One long transaction would keep the file from reusing its pages, so the file would
 * keep growing while a slow target receives the copy.
 *
 * <p>The rows therefore come from different moments. A restore makes them consistent by applying
 * the changes that were made during the scan. That needs this order:
 *
 * <ol>
 *   <li>The <em>small buckets</em>, which are all except {@code key}. So the revision of the last
 *       finished compaction is read before any key.
 *   <li>The revisions in bucket {@code key}, from the newest to the oldest. A compaction deletes in
 *       the other direction. So if it removes a key's tombstone before the scan reads it, the key's
 *       older values are gone too.
 * </ol>
 */
final class DatabaseScan {
    private final Backend backend;
    private final int partBytes;
    private final Deque<SchemaBucket> remainingSmallBuckets = new ArrayDeque<>();
    private final Scan scan = new Scan();
    private final ByteView key = new ByteView();
    private final ByteView value = new ByteView();

    /** The first key of the current small bucket that is still to be read. */
    private byte @Nullable [] nextKey;

    /** Revisions below this key are still to be read; null if there are none. */
    private byte @Nullable [] revisionsBelow;

    private ByteBuffer part = ByteBuffer.allocate(0);

    // Where the last part began, for rewind().
    private List<SchemaBucket> bucketsAtPartStart = List.of();
    private byte @Nullable [] nextKeyAtPartStart;
    private byte @Nullable [] revisionsBelowAtPartStart;

    /**
     * @param revision the last revision to read
     */
    DatabaseScan(Backend backend, long revision, int partBytes) {
        this.backend = backend;
        this.partBytes = partBytes;
        this.revisionsBelow =
                RevisionKey.encode(revision + 1, /* sub= */ 0, /* tombstone= */ false);
        remainingSmallBuckets.addAll(List.of(SchemaBucket.values()));
        remainingSmallBuckets.remove(SchemaBucket.KEY);
    }

    /**
     * Continues after a part that an earlier scan has stored, given by its name and content. The
     * database must have finished all compactions that the earlier scan's database had begun.
     *
     * @return false if that scan had not reached the revisions, so that there is little to gain
     */
    boolean resumeAfter(String name, byte[] content) throws IOException {
        // This list only gets the part's first revision, which is its lowest.
        List<MemorySegment> revisions = new ArrayList<>();
        RecordFormat.forEachRow(
                name,
                ByteBuffer.wrap(content),
                (bucket, rowKey, _) -> {
                    if (bucket == SchemaBucket.KEY && revisions.isEmpty()) {
                        revisions.add(rowKey);
                    }
                });
        if (!revisions.isEmpty()) {
            remainingSmallBuckets.clear();
            revisionsBelow = revisions.getFirst().toArray(ValueLayout.JAVA_BYTE);
        }
        return !revisions.isEmpty();
    }

    boolean isDone() {
        return revisionsBelow == null;
    }

    /** Returns the next rows, which are valid until the next call. */
    Chunk nextPart() {
        bucketsAtPartStart = List.copyOf(remainingSmallBuckets);
        nextKeyAtPartStart = nextKey;
        revisionsBelowAtPartStart = revisionsBelow;
        try (ReadTransaction read = backend.flushedRead()) {
            part.clear();
            UsedPages used = new UsedPages();
            while (!remainingSmallBuckets.isEmpty() && part.position() < partBytes) {
                readSmallBucket(read, used);
            }
            if (part.position() < partBytes) {
                readRevisions(cursor(read, SchemaBucket.KEY, used));
            }
            // Verify the checksums of the pages now that their bytes are copied.
            used.recheck();
            return new Chunk(part.array(), part.position());
        }
    }

    /** Goes back to where the last part began, as if it had never been read. */
    void rewind() {
        remainingSmallBuckets.clear();
        remainingSmallBuckets.addAll(bucketsAtPartStart);
        nextKey = nextKeyAtPartStart;
        revisionsBelow = revisionsBelowAtPartStart;
    }

    /** Frees the memory of the last part. */
    void dropBuffer() {
        part = ByteBuffer.allocate(0);
    }

    private void readSmallBucket(ReadTransaction read, UsedPages used) {
        SchemaBucket bucket = remainingSmallBuckets.getFirst();
        Cursor cursor = cursor(read, bucket, used);
        boolean more = nextKey == null ? cursor.first() : cursor.seek(nextKey);
        for (; more && part.position() < partBytes; more = cursor.next()) {
            add(bucket, cursor);
        }
        nextKey = more ? cursor.keyBytes() : null;
        if (!more) {
            remainingSmallBuckets.removeFirst();
        }
    }

    /**
     * Adds the next revisions. It moves the cursor back as far as the part has room, and then adds
     * these rows in ascending order.
     */
    private void readRevisions(Cursor cursor) {
        boolean more =
                cursor.seek(Objects.requireNonNull(revisionsBelow))
                        ? cursor.previous()
                        : cursor.last();
        int rows = 0;
        for (long bytes = part.position(); more; more = cursor.previous()) {
            bytes += load(cursor);
            rows++;
            if (bytes >= partBytes) {
                break;
            }
        }
        revisionsBelow = more ? cursor.keyBytes() : null;
        // If the cursor has run past the oldest row, move it back there.
        boolean isAtRow = more || cursor.first();
        for (; isAtRow && rows > 0; rows--, isAtRow = cursor.next()) {
            add(SchemaBucket.KEY, cursor);
        }
    }

    /**
     * Points {@link #key} and {@link #value} at the cursor's row, and returns the row's encoded
     * size.
     */
    private int load(Cursor cursor) {
        cursor.key(key);
        cursor.value(value);
        return RecordFormat.ROW_HEADER_BYTES + key.length() + value.length();
    }

    private void add(SchemaBucket bucket, Cursor cursor) {
        int needed = part.position() + load(cursor);
        if (part.capacity() < needed) {
            part = ByteBuffer.allocate(needed + Math.min(needed, partBytes / 4)).put(part.flip());
        }
        RecordFormat.putRowHeader(part, bucket, key.length(), value.length());
        key.copyTo(0, part.array(), part.position(), key.length());
        value.copyTo(0, part.array(), part.position() + key.length(), value.length());
        part.position(needed);
    }

    private Cursor cursor(ReadTransaction read, SchemaBucket bucket, UsedPages used) {
        return scan.cursor(Objects.requireNonNull(read.bucket(bucket.nameBytes())), used);
    }
}
