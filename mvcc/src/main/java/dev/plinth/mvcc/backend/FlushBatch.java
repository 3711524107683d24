package dev.plinth.mvcc.backend;

import dev.plinth.mvcc.buffer.RevisionSegment;
import dev.plinth.mvcc.codec.Bytes;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.WriteTransaction;

/** The changes that one flush writes. */
final class FlushBatch {
    private static final double FILL_PERCENT = 0.9;

    final RevisionSegment[] segments;
    final long index;
    final int operations;
    private final Overlay changes;
    private final long term;

    /** Whether the page store has the changes, although readers may not see that yet. */
    private boolean isCommitted;

    FlushBatch(RevisionSegment[] segments, Overlay changes, long index, long term, int operations) {
        this.segments = segments;
        this.changes = changes;
        this.index = index;
        this.term = term;
        this.operations = operations;
    }

    /**
     * Writes the changes and their consistent index in one transaction, unless an earlier call has
     * done so.
     */
    void commit(Database database) {
        if (isCommitted) {
            return;
        }
        try (WriteTransaction write = database.beginWrite()) {
            appendRevisions(Backend.bucket(write, SchemaBucket.KEY), segments);
            SmallBuckets.write(write, changes);
            if (index > 0) {
                Bucket meta = Backend.bucket(write, SchemaBucket.META);
                meta.put(MetaKeys.consistentIndex(), Bytes.ofLong(index));
                if (term > 0) {
                    meta.put(MetaKeys.term(), Bytes.ofLong(term));
                }
            }
            write.commit();
        }
        isCommitted = true;
    }

    private static void appendRevisions(Bucket bucket, RevisionSegment[] segments) {
        bucket.setFillPercent(FILL_PERCENT);
        for (RevisionSegment segment : segments) {
            // All of them. The method adds 1, so the maximum could overflow.
            int entries = segment.entriesUpTo(Long.MAX_VALUE - 1);
            for (int entry = 0; entry < entries; entry++) {
                long main = segment.main(entry);
                boolean tombstone = segment.isTombstone(entry);
                bucket.put(
                        RevisionKey.encode(main, segment.sub(entry, main), tombstone),
                        segment.memory().asSlice(segment.offset(entry), segment.length(entry)));
            }
        }
    }
}
