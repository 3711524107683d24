package dev.plinth.mvcc;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.buffer.Changes;
import dev.plinth.mvcc.buffer.RevisionBuffer;
import dev.plinth.mvcc.codec.Bytes;
import dev.plinth.mvcc.codec.KeyValueEncoder;
import dev.plinth.mvcc.codec.ValueBytes;
import dev.plinth.mvcc.index.IndexReader;
import dev.plinth.mvcc.index.KeyIndex;
import dev.plinth.mvcc.index.KeyState;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.quota.LiveKeys;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A write transaction of the {@link KeyValueStore}. Only the apply loop may use it. All its changes
 * have the same main revision, {@code beginRevision() + 1}, and sub-revisions in the order of the
 * calls. A transaction without changes creates no revision.
 *
 * <p>Reads through this view see the changes made so far. At {@link #end}, all changes become
 * visible to others and go to the watchers, as one step. There is no rollback, so the caller must
 * do all checks before the first change. If the view is closed after a change without {@link #end},
 * because of an exception, no one sees the changes, and the backend writes nothing any more.
 *
 * <p>The store reuses a single object for all its write transactions. A put copies the key and
 * value at most once, into the write buffer, and allocates nothing.
 */
public final class WriteView implements ReadView {
    /** A delete copies this many keys out of the index at a time. */
    private static final int DELETE_BATCH_KEYS = 1024;

    /** A batch of keys to delete also ends once its keys have this many bytes together. */
    private static final int DELETE_BATCH_BYTES = 256 << 10;

    private final KeyValueStore store;
    private final Lessor lessor;
    private final NamespaceQuotas quotas;

    /** Receives the result of each lookup or change in the index. */
    private final KeyState keyState = new KeyState();

    private final Changes changes = new Changes();

    private Backend backend;
    private KeyIndex index;
    private IndexReader indexReader;
    private long beginRevision;
    private long compactRevision;

    /** The sub-revision of the next change, which is also the number of changes so far. */
    private int nextSubRevision;

    /**
     * Identifies this transaction's epoch pin. While it is pinned, the memory that the transaction
     * reads is not reused.
     */
    private int pinTicket;

    private boolean open;

    WriteView(
            KeyValueStore store, Lessor lessor, NamespaceQuotas quotas, PublishedState published) {
        this.store = store;
        this.lessor = lessor;
        this.quotas = quotas;
        this.backend = published.backend();
        this.index = published.index();
        this.indexReader = index.newReader();
    }

    /** Switches to another backend and index. */
    void switchTo(PublishedState published) {
        backend = published.backend();
        index = published.index();
        indexReader = index.newReader();
    }

    void begin(long currentRevision, long currentCompactRevision) {
        if (open) {
            throw new IllegalStateException("the previous write transaction has not ended");
        }
        backend.beginMaintenance(); // takes the apply lock, which keeps flushes out
        pinTicket = backend.epochs().pin();
        open = true;
        beginRevision = currentRevision;
        compactRevision = currentCompactRevision;
        nextSubRevision = 0;
    }

    /** The current revision before this transaction. */
    public long beginRevision() {
        return beginRevision;
    }

    /**
     * The current revision for reads in this transaction, which is one higher after the first
     * change.
     */
    @Override
    public long revision() {
        return changed() ? beginRevision + 1 : beginRevision;
    }

    @Override
    public long compactRevision() {
        return compactRevision;
    }

    @Override
    public RangeResult range(RangeQuery query) {
        return reader().range(query, index.root(), revision(), compactRevision);
    }

    @Override
    public @Nullable RangeResult rangeWithin(RangeQuery query, long copiedBytesMax) {
        return reader().rangeWithinCopyLimit(
                        query, copiedBytesMax, index.root(), revision(), compactRevision);
    }

    /** Reads one part of a list that is sent in several responses. */
    @Override
    public RangeResult piece(RangeQuery query) {
        return pieceWithin(query, Long.MAX_VALUE);
    }

    @Override
    public RangeResult pieceWithin(RangeQuery query, long copiedBytesMax) {
        return reader().rangePart(query, copiedBytesMax, index.root(), revision(), compactRevision);
    }

    @Override
    public LiveKeys liveKeys() {
        return reader().liveKeys(index.root(), beginRevision + 1);
    }

    private RangeReader reader() {
        requireOpen();
        return new RangeReader(
                indexReader,
                new ValueLocator(
                        backend.revisions().segments(), backend.generation(), /* mayWait= */ true));
    }

    /**
     * Writes a pair and moves the key from its old lease to the given one.
     *
     * @param key do not change the arrays {@code key} and {@code value} afterwards
     * @param lease 0 for none; otherwise the lease must exist
     * @return the main revision of this transaction
     */
    public long put(byte[] key, byte[] value, long lease) {
        return put(key, ValueBytes.of(value), lease);
    }

    /** Like {@link #put(byte[], byte[], long)}, for a value that is not a separate byte array. */
    public long put(byte[] key, ValueBytes value, long lease) {
        int length = value.length();
        int valueOffset = beginPut(key, length, /* reservedBytes= */ length, lease);
        if (length > 0) {
            value.copyTo(backend.revisions().lastData(), valueOffset);
        }
        return endPut(key, lease);
    }

    /**
     * Like {@link #put(byte[], byte[], long)}, for a value in a part of an array. If it is long and
     * fills most of the array, the store refers to it until the next flush instead of copying it.
     * So never change the array afterwards.
     */
    public long putShared(byte[] key, byte[] array, int offset, int length, long lease) {
        Objects.checkFromIndexSize(offset, length, array.length);
        RevisionBuffer buffer = backend.revisions();
        if (RevisionBuffer.isWorthSharing(array, length)) {
            buffer.setSharedValue(
                    beginPut(key, length, /* reservedBytes= */ 0, lease), array, offset, length);
        } else {
            int valueOffset = beginPut(key, length, /* reservedBytes= */ length, lease);
            System.arraycopy(array, offset, buffer.lastData(), valueOffset, length);
        }
        return endPut(key, lease);
    }

    /**
     * Adds a put to the index, and writes its pair to the write buffer, except for the value.
     * Returns the offset in the buffer's last array at which the value belongs.
     *
     * @param reservedBytes how many bytes to leave free at that offset: the value's length, or 0 if
     *     the value stays in the caller's array
     */
    private int beginPut(byte[] key, int valueLength, int reservedBytes, long lease) {
        requireOpen();
        long main = beginRevision + 1;
        updateQuotaUsage(key, (long) key.length + valueLength);
        index.put(key, main, nextSubRevision, keyState);
        int size =
                KeyValueEncoder.size(
                        key, keyState.createRevision, main, keyState.version, valueLength, lease);
        RevisionBuffer buffer = backend.revisions();
        byte[] target =
                buffer.append(
                        main,
                        nextSubRevision,
                        /* tombstone= */ false,
                        size - valueLength + reservedBytes);
        int valueOffset =
                KeyValueEncoder.writeBeforeValue(
                        target,
                        buffer.lastOffset(),
                        key,
                        keyState.createRevision,
                        main,
                        keyState.version,
                        valueLength);
        KeyValueEncoder.writeAfterValue(target, valueOffset + reservedBytes, lease);
        return valueOffset;
    }

    private long endPut(byte[] key, long lease) {
        recordChange(key, /* tombstone= */ false, keyState.createRevision);
        moveLease(key, /* existed= */ keyState.version > 1, lease);
        return beginRevision + 1;
    }

    /** The revision of a key's last change; 0 if it does not exist. Reads only the index. */
    public long modRevision(byte[] key) {
        return find(key) ? keyState.modRevision : 0;
    }

    /** The revision that has created a key; 0 if it does not exist. Reads only the index. */
    public long createRevision(byte[] key) {
        return find(key) ? keyState.createRevision : 0;
    }

    private boolean find(byte[] key) {
        requireOpen();
        return indexReader.find(index.root(), key, revision(), keyState);
    }

    /**
     * Deletes all live keys in an interval, in key order. Each gets a tombstone with its own
     * sub-revision and is detached from its lease.
     *
     * @param end null for only {@code key}; empty for all keys from {@code key} on; otherwise the
     *     first key after the interval
     * @return number of deleted keys
     */
    public long deleteRange(byte[] key, byte @Nullable [] end) {
        requireOpen();
        if (end == null) {
            return delete(key) ? 1 : 0;
        }
        long deleted = 0;
        for (byte[] from = key; ; ) {
            KeyBatch batch = new KeyBatch();
            indexReader.scan(
                    index.root(),
                    from,
                    end,
                    beginRevision + 1,
                    (reader, found) -> batch.add(reader.currentKey()));
            batch.keys.forEach(this::delete);
            deleted += batch.keys.size();
            if (batch.hasRoom()) {
                return deleted;
            }
            from = batch.keys.getLast(); // now deleted, so the next scan skips it
        }
    }

    private static final class KeyBatch {
        private final List<byte[]> keys = new ArrayList<>();
        private long bytes;

        /** Returns whether there is room for another key. */
        boolean add(byte[] key) {
            keys.add(key);
            bytes += key.length;
            return hasRoom();
        }

        boolean hasRoom() {
            return keys.size() < DELETE_BATCH_KEYS && bytes < DELETE_BATCH_BYTES;
        }
    }

    private boolean delete(byte[] key) {
        long main = beginRevision + 1;
        updateQuotaUsage(key, LiveKeys.ABSENT);
        if (!index.addTombstone(key, main, nextSubRevision, keyState)) {
            return false;
        }
        // A tombstone is a pair with only a key: its revisions, version and lease are 0.
        int size = KeyValueEncoder.size(key, 0, 0, 0, Bytes.EMPTY, 0);
        RevisionBuffer buffer = backend.revisions();
        byte[] target = buffer.append(main, nextSubRevision, /* tombstone= */ true, size);
        KeyValueEncoder.write(target, buffer.lastOffset(), key, 0, 0, 0, Bytes.EMPTY, 0);
        recordChange(key, /* tombstone= */ true, /* create= */ 0);
        moveLease(key, /* existed= */ true, /* lease= */ 0);
        return true;
    }

    /**
     * If a prefix quota covers the key, reports the new size of the key and its value. If the key
     * itself defines a quota, notes that the definition changes. Call this before the change,
     * because it reads the old size.
     */
    private void updateQuotaUsage(byte[] key, long size) {
        if (quotas.concerns(key)) {
            quotas.changed(key, liveKeys().sizeOf(key), size);
        } else if (NamespaceQuotas.isQuotaKey(key)) {
            quotas.touched(key);
        }
    }

    /**
     * Notes the change that was just appended to the write buffer, for the watchers, and advances
     * the sub-revision.
     */
    private void recordChange(byte[] key, boolean tombstone, long create) {
        RevisionBuffer buffer = backend.revisions();
        if (buffer.hasSpilled(beginRevision + 1)) {
            // The transaction is too large for the heap, and has moved to a scratch file.
            changes.addSpilled(buffer, beginRevision + 1);
        } else {
            changes.add(key, tombstone, create, buffer.lastSegment(), buffer.lastEntry());
        }
        backend.revisionAppended();
        nextSubRevision++;
    }

    private void moveLease(byte[] key, boolean existed, long lease) {
        long old = existed ? lessor.leaseOf(key) : 0;
        if (old == lease) {
            return;
        }
        if (old != 0) {
            lessor.detach(old, key);
        }
        if (lease != 0) {
            // A stored key may name a lease that no longer exists, and a put may keep that lease
            // ID. Unlike attach, this call ignores such a lease.
            lessor.attachRestored(lease, key);
        }
    }

    /** Whether anything has changed, so that {@link #end} will create a revision. */
    public boolean changed() {
        return nextSubRevision > 0;
    }

    /** Ends the transaction: publishes the changes and notifies watchers. */
    public void end() {
        requireOpen();
        if (quotas.isTouched()) {
            // This transaction has changed keys that define quotas. Put those into effect.
            quotas.settle(liveKeys());
        }
        open = false;
        backend.epochs().unpin(pinTicket);
        try {
            if (changed()) {
                store.publish(beginRevision + 1, changes);
            } else {
                // Even the deletion of a missing key marks the quotas' counts as being changed.
                // Mark them as valid again.
                quotas.published(beginRevision);
            }
        } finally {
            // Free the changes' memory now, because the next transaction may be hours away.
            changes.clear();
            backend.endMaintenance();
        }
    }

    /**
     * Does nothing after {@link #end}. Otherwise, ends the transaction if it has no changes. If it
     * has some, they are never published, and the backend stops writing.
     *
     * <p>For a caller that has opened the database with the deprecated options of release 0.1.0
     * ({@link Backend#hasOldCaller}), this always ends the transaction, as that release did.
     */
    @Override
    @SuppressWarnings("deprecation")
    public void close() {
        if (!open) {
            return;
        }
        if (!changed() || backend.hasOldCaller()) {
            end();
            return;
        }
        open = false;
        backend.epochs().unpin(pinTicket);
        changes.clear();
        backend.abandonMaintenance();
    }

    private void requireOpen() {
        if (!open) {
            throw new IllegalStateException("no write transaction is open");
        }
    }
}
