package dev.plinth.mvcc;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.KeyValueView;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.mvcc.index.IndexLoader;
import dev.plinth.mvcc.index.KeyIndex;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Scan;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * The state of a {@link KeyValueStore} as read from its database, at a start or after a leader's
 * snapshot. A single pass over the key bucket builds the key index. If an earlier run has saved the
 * index in a file, the pass only <em>replays</em> the revisions since that save. Afterwards, {@link
 * #from} attaches the keys to their leases.
 *
 * @param published the state that readers will see
 * @param savedIndex manages the file with the saved index, and writes later saves
 * @param compactRevision revision of the last scheduled compaction; -1 if there was none. History
 *     below it may be incomplete, whether or not the compaction finished
 * @param finishedCompactRevision revision of the last finished compaction; -1 if there was none
 */
record RestoredState(
        PublishedState published,
        SavedIndex savedIndex,
        long compactRevision,
        long finishedCompactRevision) {
    /**
     * The index is a copy-on-write tree. A replay freezes (publishes) it each time it has added
     * this many records, so that the nodes that it has replaced can be reused.
     */
    private static final int RECORDS_PER_PUBLICATION = 1000;

    /** Receives the records of the key bucket, in order of revision. */
    private interface RecordConsumer {
        void add(KeyValueView pair, long main, int sub, boolean tombstone);
    }

    /**
     * Reads the state from the backend, and attaches the keys to their leases in {@code lessor}.
     */
    static RestoredState from(Backend backend, Lessor lessor, StoreOptions options) {
        long finishedCompaction = readCompactRevision(backend, MetaKeys.finishedCompactRevision());
        long scheduledCompaction =
                Math.max(
                        finishedCompaction,
                        readCompactRevision(backend, MetaKeys.scheduledCompactRevision()));
        // Maps each live key that has a lease to its lease ID. The calls of load, replay and build
        // below fill it.
        Map<byte[], Long> leases = new TreeMap<>(Arrays::compareUnsigned);
        SavedIndex savedIndex = new SavedIndex(backend);
        KeyIndex loadedIndex = savedIndex.load(leases);
        KeyIndex index = loadedIndex != null ? loadedIndex : new KeyIndex(backend.epochs());
        long lastRevision;
        try {
            lastRevision =
                    loadedIndex != null
                            ? replay(backend, index, savedIndex.revision(), leases)
                            : build(backend, index, options, finishedCompaction, leases);
        } catch (RuntimeException e) {
            index.close();
            savedIndex.close();
            throw e;
        }
        leases.forEach((key, lease) -> lessor.attachRestored(lease, key));
        // If the newest revisions were tombstones, a compaction may have deleted them before a
        // crash. The compaction's revision then makes sure that the store's revision does not go
        // backwards. An empty store has revision 1.
        long current = Math.max(Math.max(1, lastRevision), scheduledCompaction);
        return new RestoredState(
                new PublishedState(backend, index, publish(backend, index), current),
                savedIndex,
                scheduledCompaction,
                finishedCompaction);
    }

    /**
     * Freezes the current version of the index, and returns its root node. Later changes copy nodes
     * instead of changing them.
     */
    private static int publish(Backend backend, KeyIndex index) {
        int root = index.publish();
        // Begin a new epoch of readers, so that the index can reuse the nodes that it has replaced.
        index.retireReplacedNodes(backend.epochs().advance());
        return root;
    }

    /** Builds the index from all records of the key bucket. Returns the last revision. */
    private static long build(
            Backend backend,
            KeyIndex index,
            StoreOptions options,
            long finishedCompaction,
            Map<byte[], Long> leases) {
        boolean[] hasKeptTombstones = {false};
        try (ReadTransaction read = backend.flushedRead();
                IndexLoader loader =
                        new IndexLoader(
                                index, options.restoreBytesMax(), options.sharedRestoreBytes())) {
            RecordConsumer collector =
                    (pair, main, sub, tombstone) -> {
                        hasKeptTombstones[0] |= tombstone && main == finishedCompaction;
                        loader.add(
                                pair.segment(),
                                pair.keyOffset(),
                                pair.keyLength(),
                                main,
                                sub,
                                tombstone,
                                pair.create(),
                                pair.version());
                    };
            long last = readRevisions(backend, read, /* after= */ 0, collector, leases);
            loader.finish();
            // The last compaction has removed the keys of these tombstones from the index. They
            // must not fill it again.
            for (byte[] next = hasKeptTombstones[0] ? new byte[0] : null; next != null; ) {
                next = index.compactLeaf(next, finishedCompaction);
                // Publishing lets the index reuse the replaced nodes.
                var _ = publish(backend, index);
            }
            return last;
        }
    }

    /**
     * Adds the records after {@code savedRevision} to an index that was loaded from its file.
     * Returns the last revision.
     */
    private static long replay(
            Backend backend, KeyIndex index, long savedRevision, Map<byte[], Long> leases) {
        long[] count = {0};
        RecordConsumer replayer =
                (pair, main, sub, tombstone) -> {
                    // Publish before the first record too. That freezes the loaded nodes, so a
                    // change copies them, and the next save recognizes the copies as changed.
                    if (count[0]++ % RECORDS_PER_PUBLICATION == 0) {
                        publish(backend, index);
                    }
                    index.replay(pair.key(), main, sub, tombstone, pair.create(), pair.version());
                };
        try (ReadTransaction read = backend.flushedRead()) {
            return readRevisions(backend, read, savedRevision, replayer, leases);
        }
    }

    /**
     * Reads the revision that bucket {@code meta} stores under {@code name}; -1 if there is none.
     */
    private static long readCompactRevision(Backend backend, byte[] name) {
        byte[] value = backend.get(SchemaBucket.META, name);
        return value == null ? -1 : RevisionKey.mainOf(value);
    }

    /**
     * Passes the records after revision {@code after} to {@code receiver}; 0 passes all records.
     * Updates {@code leases}, which maps each live key with a lease to its lease ID. Returns the
     * last revision read, or {@code after} if there was none.
     */
    private static long readRevisions(
            Backend backend,
            ReadTransaction read,
            long after,
            RecordConsumer receiver,
            Map<byte[], Long> leases) {
        Bucket bucket = Objects.requireNonNull(read.bucket(SchemaBucket.KEY.nameBytes()));
        // The scan is not closed, so that its last pages stay cached: clients will need the newest
        // revisions first.
        Cursor cursor = new Scan().cursor(bucket);
        ByteView key = new ByteView();
        ByteView value = new ByteView();
        KeyValueView pair = new KeyValueView();
        long last = after;
        boolean more =
                after == 0
                        ? cursor.first()
                        : cursor.seek(
                                RevisionKey.encode(
                                        after + 1, /* sub= */ 0, /* tombstone= */ false));
        for (; more; more = cursor.next()) {
            cursor.key(key);
            cursor.value(value);
            RevisionKey.check(key.segment(), key.offset(), key.length());
            last = RevisionKey.main(key.segment(), key.offset());
            int sub = RevisionKey.sub(key.segment(), key.offset());
            boolean tombstone = RevisionKey.isTombstone(key.segment(), key.offset(), key.length());
            pair.wrap(value.segment(), value.offset(), value.length());
            // Only an empty record may lack a key. A restore with --bump-revision writes one to
            // mark the new revision. It counts as a pair with an empty key, which no client can
            // use. etcd keeps it and includes it in hashes.
            if (pair.keyLength() == 0 && value.length() != 0) {
                throw new StoreCorruptedException(
                        String.format(
                                Locale.ROOT,
                                "bucket key, revision %d.%d: pair has no key",
                                last,
                                sub));
            }
            receiver.add(pair, last, sub, tombstone);
            // Until the index is saved again, every start must read this record. Count it, because
            // the index is saved once there are enough such records.
            backend.indexSupport().count(/* revisions= */ 1, value.length());
            if (tombstone || pair.lease() == 0) {
                if (!leases.isEmpty()) { // avoids copying the key
                    leases.remove(pair.key());
                }
            } else {
                leases.put(pair.key(), pair.lease());
            }
        }
        return last;
    }
}
