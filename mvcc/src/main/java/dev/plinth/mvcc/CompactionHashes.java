package dev.plinth.mvcc;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the HashKV values that compactions have computed, which members compare with each other
 * to find corruption. Keeps the ten with the highest revisions, only in memory.
 */
final class CompactionHashes {
    private static final int COUNT_MAX = 10;

    private record Entry(long hash, long previousCompactRevision) {}

    private final TreeMap<Long, Entry> entries = new TreeMap<>();

    synchronized void add(long revision, long previousCompactRevision, long hash) {
        entries.put(revision, new Entry(hash, previousCompactRevision));
        if (entries.size() > COUNT_MAX) {
            entries.pollFirstEntry();
        }
    }

    /**
     * Returns the hash of the compaction at exactly {@code revision}, or null if none is kept.
     *
     * @param currentRevision the store's revision, which is only copied into the result
     */
    synchronized @Nullable HashResult find(long revision, long currentRevision) {
        Entry entry = entries.get(revision);
        return entry == null
                ? null
                : new HashResult(
                        entry.hash, entry.previousCompactRevision, revision, currentRevision);
    }

    synchronized List<HashResult> newestFirst(long currentRevision) {
        return entries.descendingMap().entrySet().stream()
                .map((Map.Entry<Long, Entry> e) -> toResult(e, currentRevision))
                .toList();
    }

    synchronized void clear() {
        entries.clear();
    }

    private static HashResult toResult(Map.Entry<Long, Entry> entry, long currentRevision) {
        return new HashResult(
                entry.getValue().hash,
                entry.getValue().previousCompactRevision,
                entry.getKey(),
                currentRevision);
    }
}
