package dev.plinth.mvcc;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.Paced;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.KeyValueView;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.usage.PrefixLevels;
import dev.plinth.mvcc.usage.Usage;
import dev.plinth.mvcc.usage.UsageTally;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Scan;
import java.util.Objects;

/**
 * Measures how much space the live keys and the history of a running store take, per key prefix. It
 * scans the key bucket, and asks the index whether each record is its key's value at the measured
 * revision. Writes go on meanwhile. A {@link HeldRevision} keeps compactions from deleting what the
 * scan needs. One thread uses an instance.
 */
final class StoreUsage {
    /**
     * A view keeps memory from being reused, so the scan opens a new one after this many records.
     */
    private static final int RECORDS_PER_VIEW = 1000;

    private final HeldRevision held;
    private final Cursor cursor;
    private final ByteView revisionKey = new ByteView();
    private final ByteView value = new ByteView();
    private final KeyValueView pair = new KeyValueView();

    private StoreUsage(HeldRevision held, Cursor cursor) {
        this.held = held;
        this.cursor = cursor;
    }

    /**
     * Measures the store at its current revision.
     *
     * @param levels how to group keys into prefixes
     * @param limit how many prefixes to name at most
     * @throws MvccException with the reason "compacted", if a compaction could not wait for the
     *     scan any longer
     */
    static Usage measure(KeyValueStore store, PrefixLevels levels, int limit) {
        while (true) {
            Backend backend = store.published().backend();
            HeldRevision newHold;
            try (ReadView view = store.read()) {
                newHold = store.hold(view.revision());
            }
            try (HeldRevision held = newHold) {
                // Try again if a compaction has just passed the revision, or a leader's snapshot
                // has just replaced the backend.
                if (held != null && KeyValueStore.isSame(backend, store.published().backend())) {
                    return measure(backend, held, levels, limit);
                }
            }
        }
    }

    private static Usage measure(
            Backend backend, HeldRevision held, PrefixLevels levels, int limit) {
        try (ReadTransaction read = backend.flushedRead();
                Scan scan = new Scan()) {
            Bucket bucket = Objects.requireNonNull(read.bucket(SchemaBucket.KEY.nameBytes()));
            StoreUsage usage = new StoreUsage(held, scan.cursor(bucket));
            return UsageTally.of(levels, limit, held.revision(), usage::addAllRecords);
        }
    }

    /** Adds all records of the key bucket up to the held revision to the tally. */
    private void addAllRecords(UsageTally tally) {
        boolean more = cursor.first();
        while (more) {
            try (ReadView view = held.read()) {
                more = addNextRecords((PinnedView) view, tally);
            }
            Paced.betweenSteps(); // may pause, so that other threads get the core
        }
    }

    /** Adds the next records. Returns whether there are more. */
    private boolean addNextRecords(PinnedView view, UsageTally tally) {
        for (int i = 0; i < RECORDS_PER_VIEW; i++) {
            cursor.key(revisionKey);
            cursor.value(value);
            RevisionKey.check(revisionKey.segment(), revisionKey.offset(), revisionKey.length());
            long mainRevision = RevisionKey.main(revisionKey.segment(), revisionKey.offset());
            if (mainRevision > held.revision()) {
                return false;
            }
            byte[] key = pair.wrap(value.segment(), value.offset(), value.length()).key();
            if (tally.wants(key)) {
                int subRevision = RevisionKey.sub(revisionKey.segment(), revisionKey.offset());
                tally.add(
                        key,
                        pair.valueLength(),
                        view.isLivePutAt(key, held.revision(), mainRevision, subRevision));
            }
            if (!cursor.next()) {
                return false;
            }
        }
        return true;
    }
}
