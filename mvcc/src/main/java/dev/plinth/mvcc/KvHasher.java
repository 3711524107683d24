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
 * the index for a thousand entries at a time, and restart the scan if a compaction was accepted in
 * the meantime.
 */
final class KvHasher {
    private static final int ENTRIES_PER_PIN = 1000;

    /** Not a hash: a snapshot from the leader has replaced the store's content during the scan. */
    private static final long REPLACED = -1;

    private final KeyValueStore store;
    private final CompactionHashes cached;

    KvHasher(KeyValueStore store, CompactionHashes cached) {
        this.store = store;
        this.cached = cached;
    }

    HashResult hash(long revision) {
        while (true) {
            long current = store.currentRevision();
            // After a compaction to 0, etcd caches a hash for 0 and then returns it for "current"
            // forever. We do not copy this bug.
            HashResult known = revision == 0 ? null : cached.find(revision, current);
            if (known != null) {
                return known;
            }
            long compacted = store.compactRevision();
            if (revision > 0 && revision < compacted) {
                throw MvccException.Reason.COMPACTED.exception();
            }
            if (revision > current) {
                throw MvccException.Reason.FUTURE_REVISION.exception();
            }
            long at = revision == 0 ? current : revision;
            long hash = scan(at, compacted);
            if (hash != REPLACED && store.compactRevision() == compacted) {
                return new HashResult(hash, compacted, at, current);
            }
        }
    }

    private long scan(long at, long compacted) {
        Hashing hashing = new Hashing(at, compacted);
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
                    more = hashing.some(cursor, pinned);
                } finally {
                    epochs.unpin(ticket);
                }
                Paced.betweenSteps();
            }
        }
        return hashing.crc.value();
    }

    /** One scan of the key bucket, for a hash at {@code at}. */
    private static final class Hashing {
        private final long at;
        private final long compacted;
        private final Crc32c crc = new Crc32c();
        private final KeyValueView pair = new KeyValueView();
        private final ByteView key = new ByteView();
        private final ByteView value = new ByteView();

        /** Which old entries count. Set with the first entries, as it needs the index. */
        private @Nullable NewestRevisions newest;

        Hashing(long at, long compacted) {
            this.at = at;
            this.compacted = compacted;
            crc.update("key".getBytes(US_ASCII)); // the bucket's name, as in etcd
        }

        /** Adds the next entries. Returns whether there are more. */
        boolean some(Cursor cursor, PublishedState pinned) {
            IndexReader index = pinned.index().newReader();
            for (int i = 0; i < ENTRIES_PER_PIN; i++) {
                cursor.key(key);
                cursor.value(value);
                RevisionKey.check(key.segment(), key.offset(), key.length());
                long main = RevisionKey.main(key.segment(), key.offset());
                if (main > at) {
                    return false;
                }
                if (main > compacted || isKept(index, pinned.root(), main)) {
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
            if (main == compacted
                    && RevisionKey.isTombstone(key.segment(), key.offset(), key.length())) {
                return false;
            }
            NewestRevisions kept = newest;
            if (kept == null) {
                // If a compaction keeps nothing, etcd hashes everything that it has not deleted
                // yet. We must ignore data that is still to be deleted: members delete at different
                // times, and compare their hashes. The answer is the same during the whole scan,
                // and finding it may visit all keys, so we keep it.
                kept =
                        new NewestRevisions(
                                KeyIndex.keepsAnything(index, root, at) ? at : compacted);
                newest = kept;
            }
            int sub = RevisionKey.sub(key.segment(), key.offset());
            pair.wrap(value.segment(), value.offset(), value.length());
            return index.keeps(root, pair.key(), main, sub, kept);
        }
    }
}
