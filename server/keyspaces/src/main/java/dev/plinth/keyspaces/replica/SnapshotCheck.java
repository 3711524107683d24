package dev.plinth.keyspaces.replica;

import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.KeyValueView;
import dev.plinth.mvcc.codec.LeaseRecord;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.check.Finding;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.server.state.auth.AuthSize;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.BitSet;
import java.util.function.Consumer;
import java.util.zip.CRC32C;

/**
 * Checks a tenant's snapshot before a replica is made from it: its pages must be sound, and its
 * content must fit into memory. The snapshot's checksum only shows that the file has not changed on
 * the way. A replica loads all users, leases and keys, so too many of them would crash every
 * member, again at each start. An instance checks one snapshot.
 */
final class SnapshotCheck {
    /** The bytes that the key index needs for a key, besides the key's own bytes. */
    private static final int INDEX_KEY_BYTES = 10;

    /** The bytes that the key index needs for each revision. */
    private static final int INDEX_REVISION_BYTES = 2;

    /**
     * The size of the bitmap that estimates the number of distinct keys. A megabyte is enough to
     * estimate a hundred million keys.
     */
    private static final int SEEN_BITS = 1 << 23;

    private final long settingsBytesMax;
    private final long indexBytesMax;
    private final long leaseBytesMax;
    private final AuthSize auth = new AuthSize();
    private final KeyValueView pair = new KeyValueView();
    private long leaseBytes;

    // The memory for keys with a lease, and for the keys that define prefix quotas. Knowing which
    // keys are live would need a table of all keys. So these sums add each creation and subtract
    // each deletion, and may be too low, but never too high.
    private long leasedKeyBytes;
    private long quotaKeyBytes;

    private final BitSet seen = new BitSet(SEEN_BITS);
    private final CRC32C hash = new CRC32C();
    private int unseenBits = SEEN_BITS;
    private double indexBytes;

    /**
     * Creates a check with the given memory limits. 0 means no limit.
     *
     * @param settingsBytesMax the limit for users, roles and prefix quotas
     */
    SnapshotCheck(long settingsBytesMax, long leaseBytesMax, long indexBytesMax) {
        // Allow twice the limit, because the estimate ignores that keys share prefixes. The
        // member's memory plan has room for that.
        this.indexBytesMax = 2 * indexBytesMax;
        this.settingsBytesMax = settingsBytesMax;
        this.leaseBytesMax = leaseBytesMax;
    }

    /**
     * Reads the whole snapshot.
     *
     * @throws IllegalArgumentException if the snapshot cannot be used, with the reason
     */
    void run(ReadTransaction read) {
        // Check the pages first, because a cursor over pages that form a cycle would never end.
        read.check(
                CheckOptions.wholeFile(),
                finding -> {
                    if (finding.kind() != Finding.Kind.UNREACHABLE) {
                        throw new IllegalArgumentException("it is damaged: " + finding.text());
                    }
                });
        try {
            visit(read, SchemaBucket.AUTH, this::checkSizeAndCopyValue);
            visit(read, SchemaBucket.META, this::checkMeta);
            visit(
                    read,
                    SchemaBucket.AUTH_ROLES,
                    cursor -> auth.addRole(cursor.keyBytes(), checkSizeAndCopyValue(cursor)));
            visit(
                    read,
                    SchemaBucket.AUTH_USERS,
                    cursor -> auth.addUser(checkSizeAndCopyValue(cursor)));
            visit(read, SchemaBucket.LEASE, this::countLease);
            visit(read, SchemaBucket.KEY, this::countRevision);
        } catch (StoreCorruptedException | IllegalStateException e) {
            throw new IllegalArgumentException("it is damaged: " + e.getMessage(), e);
        }
        requireSettingsFit(auth.bytes() + Math.max(0, quotaKeyBytes));
        requireWithinLimit(
                leaseBytes + Math.max(0, leasedKeyBytes), leaseBytesMax, "leases and their keys");
        requireWithinLimit((long) indexBytes, indexBytesMax, "keys and revisions");
    }

    private void visit(ReadTransaction read, SchemaBucket name, Consumer<Cursor> visitor) {
        Bucket bucket = read.root().bucket(name.nameBytes());
        if (bucket == null) {
            return;
        }
        Cursor cursor = bucket.cursor();
        for (boolean has = cursor.first(); has; has = cursor.next()) {
            if (cursor.isBucket()) {
                throw new IllegalArgumentException("one of its buckets contains a bucket");
            }
            visitor.accept(cursor);
            // Test the limit after each entry, because this check itself keeps the names of the
            // roles in memory.
            requireSettingsFit(auth.bytes());
        }
    }

    private byte[] checkSizeAndCopyValue(Cursor cursor) {
        requireSettingsFit(cursor.value().byteSize());
        return cursor.value().toArray(ValueLayout.JAVA_BYTE);
    }

    private void checkMeta(Cursor cursor) {
        byte[] value = checkSizeAndCopyValue(cursor);
        if (Arrays.equals(cursor.keyBytes(), MetaKeys.finishedCompactRevision())
                || Arrays.equals(cursor.keyBytes(), MetaKeys.scheduledCompactRevision())) {
            // This throws if the value is not a revision.
            var _ = RevisionKey.mainOf(value);
        }
    }

    private void countLease(Cursor cursor) {
        var _ = LeaseRecord.decode(checkSizeAndCopyValue(cursor));
        leaseBytes += Lessor.LEASE_BYTES;
    }

    private void countRevision(Cursor cursor) {
        MemorySegment revision = cursor.key();
        MemorySegment value = cursor.value();
        RevisionKey.check(revision, 0, revision.byteSize());
        int keyLength = pair.wrap(value, 0, value.byteSize()).keyLength();
        if (keyLength == 0 && value.byteSize() != 0) {
            throw new StoreCorruptedException("bucket key: a pair has no key");
        }
        // Before the key is copied, make sure that it is not huge. The limit for leases only serves
        // as a bound here.
        requireWithinLimit(keyLength, leaseBytesMax, "longest keys");
        countForIndex(pair.key());
        boolean isTombstone = RevisionKey.isTombstone(revision, 0, revision.byteSize());
        // A tombstone deletes a key, and version 1 creates one.
        int liveKeysChange = isTombstone ? -1 : pair.version() == 1 ? 1 : 0;
        if (isTombstone || pair.lease() != 0) {
            leasedKeyBytes += liveKeysChange * (Lessor.KEY_BYTES + keyLength);
        }
        if (liveKeysChange != 0 && NamespaceQuotas.isQuotaKey(pair.key())) {
            quotaKeyBytes += liveKeysChange * (NamespaceQuotas.QUOTA_BYTES + keyLength);
        }
    }

    /**
     * Adds a revision to the estimated size of the key index. Each key hashes to one bit of {@code
     * seen}. If that bit is clear, the key is new. Some new keys go unnoticed, because another key
     * has set their bit. To make up for them, each counted size is divided by the fraction of bits
     * that are still clear.
     */
    private void countForIndex(byte[] key) {
        indexBytes += INDEX_REVISION_BYTES;
        hash.reset();
        hash.update(key);
        // Multiplying by this constant, which comes from the golden ratio, mixes the bits of the
        // CRC.
        int bit = (int) ((hash.getValue() * 0x9e3779b97f4a7c15L) >>> 32) & (SEEN_BITS - 1);
        if (!seen.get(bit)) {
            seen.set(bit);
            indexBytes += (double) (INDEX_KEY_BYTES + key.length) * SEEN_BITS / unseenBits--;
        }
    }

    private void requireSettingsFit(long bytes) {
        requireWithinLimit(bytes, settingsBytesMax, "users, roles and prefix quotas");
    }

    private static void requireWithinLimit(long bytes, long bytesMax, String what) {
        if (bytesMax > 0 && bytes > bytesMax) {
            throw new IllegalArgumentException(
                    "its %s need more than the %s that this member has for them; give all members more memory"
                            .formatted(what, ByteSizes.text(bytesMax)));
        }
    }
}
