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
 * entry that they include.
 */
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
     * done so. If a large transaction has spilled to a scratch file, this takes several
     * transactions, which only become durable together.
     */
    void commit(Database database) {
        if (isCommitted) {
            return;
        }
        if (hasSpilled()) {
            database.commitInSteps(() -> commitRest(database, commitSpilled(database)));
        } else {
            commitRest(database, 0);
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
     * Commits after each spilled segment, because a transaction has all its pages in memory.
     * Returns the index of the segment after the last of them.
     */
    private int commitSpilled(Database database) {
        int from = 0;
        for (int i = 0; i < segments.length; i++) {
            if (segments[i] instanceof SpilledSegment spilled) {
                try (WriteTransaction write = database.beginWrite()) {
                    appendRevisions(write, from, i + 1);
                    write.commit();
                }
                // Only the commit copies the pairs.
                spilled.requireIntact();
                from = i + 1;
            }
        }
        return from;
    }

    private void commitRest(Database database, int from) {
        try (WriteTransaction write = database.beginWrite()) {
            appendRevisions(write, from, segments.length);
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
    }

    private void appendRevisions(WriteTransaction write, int from, int to) {
        Bucket bucket = Backend.bucket(write, SchemaBucket.KEY);
        bucket.setFillPercent(FILL_PERCENT);
        byte[] put = RevisionKey.encode(0, 0, false);
        byte[] tombstone = RevisionKey.encode(0, 0, true);
        for (int i = from; i < to; i++) {
            RevisionSegment segment = segments[i];
            // All of them. The method adds 1, so the maximum could overflow.
            int entries = segment.entriesUpTo(Long.MAX_VALUE - 1);
            for (int entry = 0; entry < entries; entry++) {
                long main = segment.main(entry);
                byte[] key = segment.isTombstone(entry) ? tombstone : put;
                RevisionKey.write(key, main, segment.sub(entry, main));
                write.append(bucket, key, segment, entry);
            }
        }
    }
}
