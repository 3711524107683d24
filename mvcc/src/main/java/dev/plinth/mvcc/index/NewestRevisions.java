package dev.plinth.mvcc.index;

import dev.plinth.mvcc.codec.ByteKey;
import java.util.HashMap;
import java.util.Map;

/**
 * A cache for compactions and HashKV, which scan the key bucket. For each old entry, they ask
 * whether it is its key's newest revision up to a fixed revision, {@code at}. If the key has a long
 * history after {@code at}, each answer would walk through that history. So this remembers the
 * answer for such keys. One thread.
 */
public final class NewestRevisions {
    /** The most bytes of keys to remember. Beyond that, the cache starts empty again. */
    private static final int KEY_BYTES_MAX = 1 << 20;

    final long at;

    /** Maps each remembered key to its newest revision up to {@link #at}; -1 if it has none. */
    private final Map<ByteKey, Long> mains = new HashMap<>();

    private long keyBytes;

    /**
     * Creates an empty cache for revision {@code at}. It stays valid while no compaction beyond
     * {@code at} changes the index.
     */
    public NewestRevisions(long at) {
        this.at = at;
    }

    /**
     * Returns false if {@code main} is certainly not the key's newest revision up to {@code at}.
     * For a short history, it always returns true, because the caller finds out as quickly by
     * itself.
     *
     * @param cursor must be at the newest revision of the key. This method may move it to the
     *     newest revision up to {@link #at}
     */
    boolean mayBeNewest(RecordCursor cursor, byte[] key, long main) {
        if (cursor.overflow() == 0) { // the whole history is in the index's leaf
            return true;
        }
        ByteKey name = new ByteKey(key);
        Long known = mains.get(name);
        if (known == null) {
            known = cursor.seek(at) ? cursor.main : -1;
            if (keyBytes + key.length > KEY_BYTES_MAX) {
                mains.clear();
                keyBytes = 0;
            }
            mains.put(name, known);
            keyBytes += key.length;
        }
        return known == main;
    }
}
