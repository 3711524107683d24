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
 * content must fit into memory. The checksum only shows that the file has not changed on the way. A
 * replica loads all users, leases and keys, so too many of them would crash every member, again at
 * each start. An instance checks one snapshot.
 */
final class SnapshotCheck {
    /** What the index takes for a key beside its bytes, and for each revision. */
    private static final int INDEX_KEY_BYTES = 10;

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

    // The history does not tell which keys are live without a table of them all. So these count
    // creations and deletions, and may be too low, but never too high.
    private long leasedKeyBytes;
    private long quotaBytes;

    private final BitSet seen = new BitSet(SEEN_BITS);
    private final CRC32C hash = new CRC32C();
    private int unseenBits = SEEN_BITS;
    private double indexBytes;

    SnapshotCheck(long settingsBytesMax, long leaseBytesMax, long indexBytesMax) {
        // The estimate ignores that keys share prefixes. The memory plan has room for twice the
        // limit.
        this.indexBytesMax = 2 * indexBytesMax;
        this.settingsBytesMax = settingsBytesMax;
        this.leaseBytesMax = leaseBytesMax;
    }

    /**
     * Reads the whole snapshot.
     *
     * @throws IllegalArgumentException with the reason against the snapshot
     */
    void run(ReadTransaction read) {
        // First, because a walk over pages that lead to each other would not end.
        read.check(
                CheckOptions.wholeFile(),
                finding -> {
                    if (finding.kind() != Finding.Kind.UNREACHABLE) {
                        throw new IllegalArgumentException("it is damaged: " + finding.text());
                    }
                });
        try {
            visit(read, SchemaBucket.AUTH, this::value);
            visit(read, SchemaBucket.META, this::meta);
            visit(read, SchemaBucket.AUTH_ROLES, at -> auth.addRole(at.keyBytes(), value(at)));
            visit(read, SchemaBucket.AUTH_USERS, at -> auth.addUser(value(at)));
            visit(read, SchemaBucket.LEASE, this::lease);
            visit(read, SchemaBucket.KEY, this::revision);
        } catch (StoreCorruptedException | IllegalStateException e) {
            throw new IllegalArgumentException("it is damaged: " + e.getMessage(), e);
        }
        requireSettings(auth.bytes() + Math.max(0, quotaBytes));
        require(leaseBytes + Math.max(0, leasedKeyBytes), leaseBytesMax, "leases and their keys");
        require((long) indexBytes, indexBytesMax, "keys and revisions");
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
            // The check itself keeps the names of the roles.
            requireSettings(auth.bytes());
        }
    }

    private byte[] value(Cursor at) {
        requireSettings(at.value().byteSize());
        return at.value().toArray(ValueLayout.JAVA_BYTE);
    }

    private void meta(Cursor at) {
        byte[] value = value(at);
        if (Arrays.equals(at.keyBytes(), MetaKeys.finishedCompactRevision())
                || Arrays.equals(at.keyBytes(), MetaKeys.scheduledCompactRevision())) {
            var _ = RevisionKey.mainOf(value);
        }
    }

    private void lease(Cursor at) {
        var _ = LeaseRecord.decode(value(at));
        leaseBytes += Lessor.LEASE_BYTES;
    }

    private void revision(Cursor at) {
        MemorySegment revision = at.key();
        MemorySegment value = at.value();
        RevisionKey.check(revision, 0, revision.byteSize());
        int keyLength = pair.wrap(value, 0, value.byteSize()).keyLength();
        if (keyLength == 0 && value.byteSize() != 0) {
            throw new StoreCorruptedException("bucket key: a pair has no key");
        }
        require(keyLength, leaseBytesMax, "longest keys");
        countForIndex(pair.key());
        boolean isTombstone = RevisionKey.isTombstone(revision, 0, revision.byteSize());
        int change = isTombstone ? -1 : pair.version() == 1 ? 1 : 0;
        if (isTombstone || pair.lease() != 0) {
            leasedKeyBytes += change * (Lessor.KEY_BYTES + keyLength);
        }
        if (change != 0 && NamespaceQuotas.isQuotaKey(pair.key())) {
            quotaBytes += change * (NamespaceQuotas.QUOTA_BYTES + keyLength);
        }
    }

    /**
     * Adds a revision to the estimated size of the key index. A key whose bit is free is new. It
     * also stands for the new keys whose bits other keys had taken, so its size is scaled up.
     */
    private void countForIndex(byte[] key) {
        indexBytes += INDEX_REVISION_BYTES;
        hash.reset();
        hash.update(key);
        int bit = (int) ((hash.getValue() * 0x9e3779b97f4a7c15L) >>> 32) & (SEEN_BITS - 1);
        if (!seen.get(bit)) {
            seen.set(bit);
            indexBytes += (double) (INDEX_KEY_BYTES + key.length) * SEEN_BITS / unseenBits--;
        }
    }

    private void requireSettings(long bytes) {
        require(bytes, settingsBytesMax, "users, roles and prefix quotas");
    }

    private static void require(long bytes, long bytesMax, String what) {
        if (bytesMax > 0 && bytes > bytesMax) {
            throw new IllegalArgumentException(
                    "its %s need more than the %s that this member has for them; give all members more memory"
                            .formatted(what, ByteSizes.text(bytesMax)));
        }
    }
}
