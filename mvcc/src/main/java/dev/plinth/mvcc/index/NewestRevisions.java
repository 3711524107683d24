package dev.plinth.mvcc.index;

import dev.plinth.mvcc.codec.ByteKey;
import java.util.HashMap;
import java.util.Map;

/**
 * Remembers, for a scan of the key bucket, in which revision a key last changed up to a given one.
 * A scan asks that for each old entry of a key. With a long history after the given revision, each
 * response would take a walk through that history, so we remember those. One thread.
 */
public final class NewestRevisions {
    /** Total size of the keys that are remembered. */
    private static final int KEY_BYTES_MAX = 1 << 20;

    final long at;
    private final Map<ByteKey, Long> mains = new HashMap<>();
    private long keyBytes;

    /**
     * Creates an empty memory for revision {@code at}. It stays valid while no compaction beyond
     * {@code at} changes the index.
     */
    public NewestRevisions(long at) {
        this.at = at;
    }

    /**
     * Whether a key last changed in {@code main}. For a short history, always true: the caller
     * finds out as quickly.
     *
     * @param cursor at the newest revision of the key; may be moved, but not past {@code main}
     */
    boolean mayBeNewest(RecordCursor cursor, byte[] key, long main) {
        if (cursor.overflow() == 0) {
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
