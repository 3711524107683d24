package dev.plinth.mvcc.backend;

import java.util.Arrays;
import java.util.EnumMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Holds the unflushed changes to the {@link SmallBuckets} (all buckets but {@code key}). The
 * backend's apply lock guards it.
 */
final class Overlay {
    /** Marks a deleted key; compared by identity. */
    static final byte[] DELETED = {};

    private final Map<SchemaBucket, NavigableMap<byte[], byte[]>> changes =
            new EnumMap<>(SchemaBucket.class);
    private int operationCount;

    void put(SchemaBucket bucket, byte[] key, byte[] value) {
        changes.computeIfAbsent(bucket, b -> new TreeMap<>(Arrays::compareUnsigned))
                .put(key, value);
        operationCount++;
    }

    /** The value, {@link #DELETED}, or null if the key was not changed. */
    byte @Nullable [] get(SchemaBucket bucket, byte[] key) {
        NavigableMap<byte[], byte[]> map = changes.get(bucket);
        return map == null ? null : map.get(key);
    }

    Map<SchemaBucket, NavigableMap<byte[], byte[]>> changes() {
        return changes;
    }

    /**
     * Updates {@code content}, a map of the bucket's older pairs, with the changes of that bucket.
     */
    void applyTo(SchemaBucket bucket, Map<byte[], byte[]> content) {
        NavigableMap<byte[], byte[]> map = changes.get(bucket);
        if (map != null) {
            map.forEach((key, value) -> {
                if (isDeleted(value)) {
                    content.remove(key);
                } else {
                    content.put(key, value);
                }
            });
        }
    }

    @SuppressWarnings("ReferenceEquality")
    static boolean isDeleted(byte[] value) {
        return value == DELETED;
    }

    /** Number of puts and deletions so far, including repeated ones of the same key. */
    int operationCount() {
        return operationCount;
    }
}
