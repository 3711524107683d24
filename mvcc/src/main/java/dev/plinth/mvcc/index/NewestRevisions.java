package dev.plinth.mvcc.index;

import dev.plinth.mvcc.codec.ByteKey;
import java.util.HashMap;
import java.util.Map;

/**
 * Caches the revision that a key had as of {@link #upToRevision}. Compactions and HashKV scan the
 * key bucket, and compare each old record with that revision. Finding it means walking back through
 * the key's later history, so this class remembers it for keys with a long history. Not
 * thread-safe.
 */
public final class NewestRevisions {
    /** The most bytes of keys to remember. Beyond that, the cache starts empty again. */
    private static final int KEY_BYTES_MAX = 1 << 20;

    final long upToRevision;

    /**
     * Maps each remembered key to its newest revision up to {@link #upToRevision}; -1 if it has
     * none.
     */
    private final Map<ByteKey, Long> newestByKey = new HashMap<>();

    private long keyBytes;

    /**
     * Creates an empty cache. It stays valid until a compaction beyond {@code upToRevision} changes
     * the index.
     */
    public NewestRevisions(long upToRevision) {
        this.upToRevision = upToRevision;
    }

    /**
     * Returns false if {@code revision} is certainly not the key's newest revision up to {@link
     * #upToRevision}. For a short history, it always returns true, because the caller's own check
     * is as fast as the cache.
     *
     * @param cursor must be at the newest revision of the key. This method may move it to the
     *     newest revision up to {@link #upToRevision}
     */
    boolean mayBeNewest(RecordCursor cursor, byte[] key, long revision) {
        if (cursor.overflowBlock() == 0) { // the whole history is in the index's leaf
            return true;
        }
        ByteKey mapKey = new ByteKey(key);
        Long known = newestByKey.get(mapKey);
        if (known == null) {
            known = cursor.seek(upToRevision) ? cursor.main : -1;
            if (keyBytes + key.length > KEY_BYTES_MAX) {
                newestByKey.clear();
                keyBytes = 0;
            }
            newestByKey.put(mapKey, known);
            keyBytes += key.length;
        }
        return known == revision;
    }
}
