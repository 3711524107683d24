package dev.plinth.mvcc.usage;

import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.KeyValueView;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.ReadTransaction;
import java.util.function.LongConsumer;

/**
 * Measures the space that each key prefix takes in a database file, such as a snapshot, without
 * building its index. It reads the newest revisions first, so the first entry of a key is its
 * present state.
 */
public final class FileUsage {
    private static final int ENTRIES_PER_REPORT = 4096;

    private FileUsage() {}

    /**
     * Measures the file's bucket {@code key}, which has an entry for each stored revision. Needs up
     * to 32 bytes of memory for each key that {@code levels} covers.
     *
     * @param levels which keys to measure, and how to group them into prefixes
     * @param limit how many prefixes to name at most
     * @param progress receives from time to time how many bytes were read
     * @throws StoreCorruptedException if the file is no database of etcd, or an entry is damaged
     */
    public static Usage of(
            ReadTransaction read, PrefixLevels levels, int limit, LongConsumer progress) {
        Bucket bucket = read.bucket(SchemaBucket.KEY.nameBytes());
        if (bucket == null) {
            throw new StoreCorruptedException("there is no bucket key");
        }
        Cursor cursor = bucket.cursor();
        // An empty store has revision 1.
        long revision = cursor.last() ? RevisionKey.mainOf(cursor.keyBytes()) : 1;
        return UsageTally.of(levels, limit, revision, tally -> scan(cursor, tally, progress));
    }

    private static void scan(Cursor cursor, UsageTally tally, LongConsumer progress) {
        SeenKeys seen = new SeenKeys();
        ByteView revisionKey = new ByteView();
        ByteView value = new ByteView();
        KeyValueView pair = new KeyValueView();
        long entries = 0;
        long bytes = 0;
        for (boolean more = cursor.last(); more; more = cursor.previous()) {
            cursor.key(revisionKey);
            cursor.value(value);
            RevisionKey.check(revisionKey.segment(), revisionKey.offset(), revisionKey.length());
            byte[] key = pair.wrap(value.segment(), value.offset(), value.length()).key();
            if (tally.wants(key)) {
                boolean isNewest = seen.add(key);
                boolean isDeletion =
                        RevisionKey.isTombstone(
                                revisionKey.segment(), revisionKey.offset(), revisionKey.length());
                tally.add(key, pair.valueLength(), /* isLive= */ isNewest && !isDeletion);
            }
            bytes += revisionKey.length() + value.length();
            if (++entries % ENTRIES_PER_REPORT == 0) {
                progress.accept(bytes);
            }
        }
    }

    /**
     * A set of keys that stores only a 64-bit hash of each. With ten million keys, the chance of a
     * collision is three in a million; one live value then counts as history.
     */
    private static final class SeenKeys {
        private long[] slots = new long[1024];
        private int size;

        /** Returns whether the key is new. */
        boolean add(byte[] key) {
            if (size * 2 >= slots.length) {
                long[] old = slots;
                slots = new long[old.length * 2];
                for (long hash : old) {
                    if (hash != 0) {
                        slots[slotOf(hash)] = hash;
                    }
                }
            }
            long hash = hash(key);
            int slot = slotOf(hash);
            boolean isNew = slots[slot] == 0;
            if (isNew) {
                slots[slot] = hash;
                size++;
            }
            return isNew;
        }

        private int slotOf(long hash) {
            int mask = slots.length - 1;
            int slot = (int) hash & mask;
            while (slots[slot] != 0 && slots[slot] != hash) {
                slot = (slot + 1) & mask;
            }
            return slot;
        }

        /** Hashes a key. The result is never 0, which marks a free slot. */
        private static long hash(byte[] key) {
            long hash = key.length * 0xC2B2AE3D27D4EB4FL;
            for (byte b : key) {
                hash = (hash ^ (b & 0xFF)) * 0x9E3779B97F4A7C15L;
                hash ^= hash >>> 29;
            }
            return hash == 0 ? 1 : hash;
        }
    }
}
