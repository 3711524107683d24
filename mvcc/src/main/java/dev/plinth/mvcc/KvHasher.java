package dev.plinth.mvcc;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.plinth.mvcc.backend.Paced;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.Crc32c;
import dev.plinth.mvcc.codec.KeyValueView;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.index.IndexReader;
import dev.plinth.mvcc.index.KeyIndex;
import dev.plinth.mvcc.index.NewestRevisions;
import dev.plinth.mvcc.reclaim.Epochs;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Scan;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Computes etcd's HashKV, the checksum of all revisions up to a given one, by scanning the key
 * bucket.
 *
 * <p>An entry at or below the compaction revision only counts if it is still the state of its key
 * at the hashed revision. We ask the index about each such entry instead of collecting them in a
 * set first. The index's answers only change with a compaction, not with later writes. So we need
 * not pin the index for the whole scan, which would keep its memory from being reused. We pin it
 * for a thousand entries at a time, and restart the scan if a compaction was accepted in the
 * meantime.
 */
final class KvHasher {
    private static final int ENTRIES_PER_PIN = 1000;

    /**
     * What a scan returns instead of a hash if a leader's snapshot has replaced the store's content
     * meanwhile.
     */
    private static final long REPLACED = -1;

    private final KeyValueStore store;
    private final CompactionHashes compactionHashes;

    KvHasher(KeyValueStore store, CompactionHashes compactionHashes) {
        this.store = store;
        this.compactionHashes = compactionHashes;
    }

    /**
     * Returns the hash at {@code revision}, where 0 means the current one. Uses the hash that a
     * compaction at that revision has computed, if it is cached.
     */
    HashResult hash(long revision) {
        while (true) {
            long current = store.currentRevision();
            // After a compaction to 0, etcd caches a hash for 0 and then returns it for "current"
            // forever. We do not copy this bug.
            HashResult cachedResult =
                    revision == 0 ? null : compactionHashes.find(revision, current);
            if (cachedResult != null) {
                return cachedResult;
            }
            long compactRevision = store.compactRevision();
            if (revision > 0 && revision < compactRevision) {
                throw MvccException.Reason.COMPACTED.exception();
            }
            if (revision > current) {
                throw MvccException.Reason.FUTURE_REVISION.exception();
            }
            long hashedRevision = revision == 0 ? current : revision;
            long hash = hashEntries(hashedRevision, compactRevision);
            if (hash != REPLACED && store.compactRevision() == compactRevision) {
                return new HashResult(hash, compactRevision, hashedRevision, current);
            }
        }
    }

    /** Returns the hash of the entries up to {@code hashedRevision}, or {@link #REPLACED}. */
    private long hashEntries(long hashedRevision, long compactRevision) {
        HashScan hashScan = new HashScan(hashedRevision, compactRevision);
        if (hashedRevision < 0) {
            // No entry is that old.
            return hashScan.crc.value();
        }
        PublishedState published = store.published();
        Epochs epochs = published.backend().epochs();
        try (ReadTransaction read = published.backend().flushedRead();
                Scan scan = new Scan()) {
            Bucket bucket = Objects.requireNonNull(read.bucket(SchemaBucket.KEY.nameBytes()));
            Cursor cursor = scan.cursor(bucket);
            boolean more = cursor.first();
            while (more) {
                int ticket = epochs.pin();
                try {
                    store.requireOpen();
                    PublishedState pinned = store.published();
                    if (!KeyValueStore.isSame(pinned.backend(), published.backend())) {
                        return REPLACED;
                    }
                    more = hashScan.addNextEntries(cursor, pinned);
                } finally {
                    epochs.unpin(ticket);
                }
                Paced.betweenSteps(); // may pause, so that other threads get the core
            }
        }
        return hashScan.crc.value();
    }

    /** One scan of the key bucket. */
    private static final class HashScan {
        private final long hashedRevision;
        private final long compactRevision;
        private final Crc32c crc = new Crc32c();
        private final KeyValueView pair = new KeyValueView();
        private final ByteView key = new ByteView();
        private final ByteView value = new ByteView();

        /**
         * Caches the index lookups of {@link #countsInHash}, which are all made at one revision.
         * Created on first use, because choosing that revision needs the index.
         */
        private @Nullable NewestRevisions lookupCache;

        HashScan(long hashedRevision, long compactRevision) {
            this.hashedRevision = hashedRevision;
            this.compactRevision = compactRevision;
            crc.update("key".getBytes(US_ASCII)); // the bucket's name, as in etcd
        }

        /** Adds the next entries to the checksum. Returns whether there are more. */
        boolean addNextEntries(Cursor cursor, PublishedState pinned) {
            IndexReader index = pinned.index().newReader();
            for (int i = 0; i < ENTRIES_PER_PIN; i++) {
                cursor.key(key);
                cursor.value(value);
                RevisionKey.check(key.segment(), key.offset(), key.length());
                long mainRevision = RevisionKey.main(key.segment(), key.offset());
                if (mainRevision > hashedRevision) {
                    return false;
                }
                if (mainRevision > compactRevision
                        || countsInHash(index, pinned.root(), mainRevision)) {
                    crc.update(key.segment(), key.offset(), key.length());
                    crc.update(value.segment(), value.offset(), value.length());
                }
                if (!cursor.next()) {
                    return false;
                }
            }
            return true;
        }

        /** Whether the current entry, at or below the compaction revision, counts. */
        private boolean countsInHash(IndexReader index, int root, long mainRevision) {
            // Some etcd releases delete these tombstones, others keep them.
            if (mainRevision == compactRevision
                    && RevisionKey.isTombstone(key.segment(), key.offset(), key.length())) {
                return false;
            }
            NewestRevisions cache = lookupCache;
            if (cache == null) {
                // Normally, an entry counts if it is its key's state at the hashed revision. But if
                // the store has no keys at that revision, etcd hashes all entries that its
                // compaction has not deleted yet. That would differ between members, so we count
                // what the last compaction keeps instead. Finding out which case applies may visit
                // all keys, so we do it once per scan.
                cache =
                        new NewestRevisions(
                                KeyIndex.compactionKeepsAnyPut(index, root, hashedRevision)
                                        ? hashedRevision
                                        : compactRevision);
                lookupCache = cache;
            }
            int sub = RevisionKey.sub(key.segment(), key.offset());
            pair.wrap(value.segment(), value.offset(), value.length());
            return index.isKeptByCompaction(root, pair.key(), mainRevision, sub, cache);
        }
    }
}
