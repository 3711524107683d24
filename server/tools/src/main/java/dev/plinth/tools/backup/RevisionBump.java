package dev.plinth.tools.backup;

import dev.plinth.keyspaces.replica.StoppedReplicas;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.Transaction;
import dev.plinth.walio.io.Disk;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;

/**
 * Raises the revision in a keyspace's database file, and marks the history before it as compacted.
 * Clients that ask for an older revision then get an error, so they notice the restore and read
 * again.
 */
public final class RevisionBump {
    private RevisionBump() {}

    /**
     * Raises the revision in a database file by {@code bump}. Returns the new revision, which
     * counts as compacted.
     *
     * @param seenRevision the highest revision that clients may have seen. The bump is added to
     *     this or to the database's revision, whichever is higher
     */
    public static long apply(Disk disk, Path database, long seenRevision, long bump) {
        try (Database opened = Database.open(disk, database, StoppedReplicas.DATABASE_OPTIONS)) {
            // An empty store is at revision 1.
            long latest = Math.max(opened.view(RevisionBump::latestRevision), 1);
            long revision = Math.addExact(Math.max(latest, seenRevision), bump);
            byte[] key = RevisionKey.encode(revision, /* sub= */ 0, /* tombstone= */ false);
            // An empty row at the new revision raises the revision, and a scheduled compaction
            // marks it as compacted.
            opened.update(change -> {
                change.createBucketIfMissing(SchemaBucket.KEY.nameBytes()).put(key, new byte[0]);
                change.createBucketIfMissing(SchemaBucket.META.nameBytes())
                        .put(MetaKeys.scheduledCompactRevision(), key);
            });
            opened.checkpoint();
            return revision;
        }
    }

    /** The last revision that a database has reached; 0 if nothing was ever written to it. */
    public static long latestRevision(Transaction read) {
        Bucket keys = read.bucket(SchemaBucket.KEY.nameBytes());
        Bucket meta = read.bucket(SchemaBucket.META.nameBytes());
        Cursor cursor = keys == null ? null : keys.cursor();
        long latest = cursor != null && cursor.last() ? RevisionKey.mainOf(cursor.keyBytes()) : 0;
        // A compaction may have removed the last revisions.
        MemorySegment compacted =
                meta == null ? null : meta.get(MetaKeys.scheduledCompactRevision());
        return compacted == null
                ? latest
                : Math.max(latest, RevisionKey.main(compacted, /* at= */ 0));
    }
}
