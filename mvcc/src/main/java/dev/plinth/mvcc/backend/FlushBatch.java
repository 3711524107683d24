package dev.plinth.mvcc.backend;

import dev.plinth.mvcc.buffer.RevisionSegment;
import dev.plinth.mvcc.buffer.SpilledSegment;
import dev.plinth.mvcc.codec.Bytes;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.WriteTransaction;

/**
 * The changes that one flush moves from the write buffer of a {@link Backend} to the page store:
 * the new revisions, the changes of the other buckets, and the index and term of the last raft
 * entry that they include. {@link #commit} writes them to the page store.
 */
final class FlushBatch {
    /**
     * How full to make the pages of bucket {@code key}, as a fraction. They can be almost full,
     * because new revisions are only appended.
     */
    private static final double FILL_FACTOR = 0.9;

    /** The parts of the write buffer with the new revisions, oldest first. */
    final RevisionSegment[] segments;

    /** The index of the last raft entry that this batch includes. */
    final long consistentIndex;

    final int operations;

    /** The changes of all buckets except {@code key}. */
    private final Overlay otherBucketChanges;

    private final long consistentTerm;

    /** Whether the page store has the changes, although readers may not see that yet. */
    private boolean isCommitted;

    FlushBatch(
            RevisionSegment[] segments,
            Overlay otherBucketChanges,
            long consistentIndex,
            long consistentTerm,
            int operations) {
        this.segments = segments;
        this.otherBucketChanges = otherBucketChanges;
        this.consistentIndex = consistentIndex;
        this.consistentTerm = consistentTerm;
        this.operations = operations;
    }

    /**
     * Writes the changes and their consistent index in one transaction, unless an earlier call has
     * done so.
     *
     * <p>A client's transaction that is too large for the heap <em>spills</em> to a scratch file. A
     * batch with such a transaction takes several page-store transactions, which only become
     * durable together.
     */
    void commit(Database database) {
        if (isCommitted) {
            return;
        }
        if (hasSpilled()) {
            database.commitInSteps(() -> commitRemainder(database, commitSpilled(database)));
        } else {
            commitRemainder(database, /* from= */ 0);
        }
        isCommitted = true;
    }

    private boolean hasSpilled() {
        for (RevisionSegment segment : segments) {
            if (segment instanceof SpilledSegment) {
                return true;
            }
        }
        return false;
    }

    /**
     * Writes the segments up to the last spilled one. Commits after each spilled segment, because a
     * page-store transaction has all its pages in memory. Returns the position of the first segment
     * that is not written yet.
     */
    private int commitSpilled(Database database) {
        int from = 0;
        for (int i = 0; i < segments.length; i++) {
            if (segments[i] instanceof SpilledSegment spilled) {
                try (WriteTransaction write = database.beginWrite()) {
                    appendRevisions(write, from, i + 1);
                    write.commit();
                }
                // Verify the scratch file's checksum only now, because it is the commit that copies
                // the pairs from that file.
                spilled.requireIntact();
                from = i + 1;
            }
        }
        return from;
    }

    /**
     * Commits the segments starting at position {@code from}, the other buckets, and the consistent
     * index.
     */
    private void commitRemainder(Database database, int from) {
        try (WriteTransaction write = database.beginWrite()) {
            appendRevisions(write, from, segments.length);
            SmallBuckets.write(write, otherBucketChanges);
            if (consistentIndex > 0) {
                Bucket meta = Backend.bucket(write, SchemaBucket.META);
                meta.put(MetaKeys.consistentIndex(), Bytes.ofLong(consistentIndex));
                if (consistentTerm > 0) {
                    meta.put(MetaKeys.term(), Bytes.ofLong(consistentTerm));
                }
            }
            write.commit();
        }
    }

    private void appendRevisions(WriteTransaction write, int from, int to) {
        Bucket bucket = Backend.bucket(write, SchemaBucket.KEY);
        bucket.setFillPercent(FILL_FACTOR);
        // Two reusable keys. The loop overwrites their revision for each entry.
        byte[] putKey = RevisionKey.encode(0, 0, /* tombstone= */ false);
        byte[] tombstoneKey = RevisionKey.encode(0, 0, /* tombstone= */ true);
        for (int i = from; i < to; i++) {
            RevisionSegment segment = segments[i];
            // Count all entries. entryCountUpTo adds 1 to its argument, so Long.MAX_VALUE could
            // overflow.
            int entries = segment.entryCountUpTo(Long.MAX_VALUE - 1);
            for (int entry = 0; entry < entries; entry++) {
                long main = segment.mainRevision(entry);
                byte[] key = segment.isTombstone(entry) ? tombstoneKey : putKey;
                RevisionKey.write(key, main, segment.subRevision(entry, main));
                write.append(bucket, key, segment, entry);
            }
        }
    }
}
