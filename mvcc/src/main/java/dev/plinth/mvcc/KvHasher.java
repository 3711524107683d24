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
 * set first. The index's answers only change with a compaction, not with later writes. So we pin
 * the index, which keeps its memory from being reused, only for a thousand entries at a time, and
 * restart the scan if a compaction was accepted in the meantime.
 */
final class KvHasher {
    private static final int ENTRIES_PER_PIN = 1000;

    /**
     * What a scan returns instead of a hash if a leader's snapshot has replaced the store's content
     * meanwhile.
     */
    private static final long REPLACED = -1;

    private final KeyValueStore store;
    private final CompactionHashes cached;

    KvHasher(KeyValueStore store, CompactionHashes cached) {
        this.store = store;
        this.cached = cached;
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
            HashResult cachedResult = revision == 0 ? null : cached.find(revision, current);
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
            long at = revision == 0 ? current : revision;
            long hash = scan(at, compactRevision);
            if (hash != REPLACED && store.compactRevision() == compactRevision) {
                return new HashResult(hash, compactRevision, at, current);
            }
        }
    }

    /** Returns the hash of the entries up to revision {@code at}, or {@link #REPLACED}. */
    private long scan(long at, long compactRevision) {
        Hashing hashing = new Hashing(at, compactRevision);
        if (at < 0) {
            // No entry is that old.
            return hashing.crc.value();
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
                    more = hashing.addNextEntries(cursor, pinned);
                } finally {
                    epochs.unpin(ticket);
                }
                Paced.betweenSteps(); // may pause, so that other threads get the core
            }
        }
        return hashing.crc.value();
    }

    /** One scan of the key bucket, for a hash at {@code at}. */
    private static final class Hashing {
        private final long at;
        private final long compactRevision;
        private final Crc32c crc = new Crc32c();
        private final KeyValueView pair = new KeyValueView();
        private final ByteView key = new ByteView();
        private final ByteView value = new ByteView();

        /**
         * Has the revision whose state decides which compacted entries count. Created at the first
         * such entry, because that needs the index.
         */
        private @Nullable NewestRevisions newest;

        Hashing(long at, long compactRevision) {
            this.at = at;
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
                long main = RevisionKey.main(key.segment(), key.offset());
                if (main > at) {
                    return false;
                }
                if (main > compactRevision || isKept(index, pinned.root(), main)) {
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
        private boolean isKept(IndexReader index, int root, long main) {
            // Some etcd releases delete these tombstones, others keep them.
            if (main == compactRevision
                    && RevisionKey.isTombstone(key.segment(), key.offset(), key.length())) {
                return false;
            }
            NewestRevisions kept = newest;
            if (kept == null) {
                // Normally, an entry counts if it is its key's state at the hashed revision. If no
                // key exists then, etcd hashes all entries that it has not deleted yet. Members
                // delete at different times and compare their hashes, so in that case we count what
                // the last compaction keeps. This choice may visit all keys, so we make it once per
                // scan.
                kept =
                        new NewestRevisions(
                                KeyIndex.keepsAnything(index, root, at) ? at : compactRevision);
                newest = kept;
            }
            int sub = RevisionKey.sub(key.segment(), key.offset());
            pair.wrap(value.segment(), value.offset(), value.length());
            return index.keeps(root, pair.key(), main, sub, kept);
        }
    }
}
