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
 * the changes that were made during the scan. For that, the order matters. The small buckets, which
 * are all but the one with the keys' revisions, come first. So the mark of the last finished
 * compaction is read before any key. Revisions are read from the newest to the oldest, because a
 * compaction deletes in the other direction: if the scan misses the deletion of a key, it also
 * misses the key's older values.
 */
final class DatabaseScan {
    private final Backend backend;
    private final int partBytes;
    private final Deque<SchemaBucket> buckets = new ArrayDeque<>();
    private final Scan scan = new Scan();
    private final ByteView key = new ByteView();
    private final ByteView value = new ByteView();

    /** The first key of the current small bucket that is still to be read. */
    private byte @Nullable [] next;

    /** Revisions below this key are still to be read; null if there are none. */
    private byte @Nullable [] revisionsBelow;

    private ByteBuffer part = ByteBuffer.allocate(0);

    // Where the last part began, for rewind().
    private List<SchemaBucket> earlierBuckets = List.of();
    private byte @Nullable [] earlierNext;
    private byte @Nullable [] earlierRevisionsBelow;

    /**
     * @param revision the last revision to read
     */
    DatabaseScan(Backend backend, long revision, int partBytes) {
        this.backend = backend;
        this.partBytes = partBytes;
        this.revisionsBelow =
                RevisionKey.encode(revision + 1, /* sub= */ 0, /* tombstone= */ false);
        buckets.addAll(List.of(SchemaBucket.values()));
        buckets.remove(SchemaBucket.KEY);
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
        RecordFormat.rows(
                name,
                ByteBuffer.wrap(content),
                (bucket, rowKey, _) -> {
                    if (bucket == SchemaBucket.KEY && revisions.isEmpty()) {
                        revisions.add(rowKey);
                    }
                });
        if (!revisions.isEmpty()) {
            buckets.clear();
            revisionsBelow = revisions.getFirst().toArray(ValueLayout.JAVA_BYTE);
        }
        return !revisions.isEmpty();
    }

    boolean isDone() {
        return revisionsBelow == null;
    }

    /** Returns the next rows, which are valid until the next call. */
    Chunk nextPart() {
        earlierBuckets = List.copyOf(buckets);
        earlierNext = next;
        earlierRevisionsBelow = revisionsBelow;
        try (ReadTransaction read = backend.flushedRead()) {
            part.clear();
            UsedPages used = new UsedPages();
            while (!buckets.isEmpty() && part.position() < partBytes) {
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
        buckets.clear();
        buckets.addAll(earlierBuckets);
        next = earlierNext;
        revisionsBelow = earlierRevisionsBelow;
    }

    /** Frees the memory of the last part. */
    void dropBuffer() {
        part = ByteBuffer.allocate(0);
    }

    private void readSmallBucket(ReadTransaction read, UsedPages used) {
        SchemaBucket bucket = buckets.getFirst();
        Cursor cursor = cursor(read, bucket, used);
        boolean more = next == null ? cursor.first() : cursor.seek(next);
        for (; more && part.position() < partBytes; more = cursor.next()) {
            add(bucket, cursor);
        }
        next = more ? cursor.keyBytes() : null;
        if (!more) {
            buckets.removeFirst();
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
        return RecordFormat.ROW_BYTES + key.length() + value.length();
    }

    private void add(SchemaBucket bucket, Cursor cursor) {
        int needed = part.position() + load(cursor);
        if (part.capacity() < needed) {
            part = ByteBuffer.allocate(needed + Math.min(needed, partBytes / 4)).put(part.flip());
        }
        RecordFormat.putRow(part, bucket, key.length(), value.length());
        key.copyTo(0, part.array(), part.position(), key.length());
        value.copyTo(0, part.array(), part.position() + key.length(), value.length());
        part.position(needed);
    }

    private Cursor cursor(ReadTransaction read, SchemaBucket bucket, UsedPages used) {
        return scan.cursor(Objects.requireNonNull(read.bucket(bucket.nameBytes())), used);
    }
}
