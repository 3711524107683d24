package dev.plinth.mvcc.backend;

import dev.plinth.mvcc.reclaim.Epochs;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.UsedPages;
import dev.plinth.pagestore.WriteTransaction;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes all buckets of a {@link Backend} except {@code key}, such as leases, users and
 * members. Changes that are not flushed yet stay in memory, in an {@link Overlay}. Reads look there
 * first, and then in the newest <em>generation</em>, which is the page store's content after the
 * last flush. Call its methods with the backend's apply lock held, except {@link #dropSealed}.
 */
final class SmallBuckets {
    private final Epochs epochs;
    private final Generations generations;

    /** The changes since the last {@link #seal}. */
    private Overlay overlay = new Overlay();

    /** The older changes that a flush is writing; null if there are none. */
    private volatile @Nullable Overlay sealedOverlay;

    SmallBuckets(Epochs epochs, Generations generations) {
        this.epochs = epochs;
        this.generations = generations;
    }

    /** The value of a key, or null. */
    byte @Nullable [] get(SchemaBucket bucket, byte[] key) {
        byte[] changed = overlay.get(bucket, key);
        Overlay older = sealedOverlay;
        if (changed == null && older != null) {
            changed = older.get(bucket, key);
        }
        if (changed != null) {
            return Overlay.isDeleted(changed) ? null : changed;
        }
        int ticket = epochs.pin(); // keeps the generation open while we read it
        try {
            UsedPages used = new UsedPages();
            Cursor cursor = generations.newest().bucket(bucket).cursor(used);
            byte[] value =
                    cursor.seek(key) && Arrays.equals(cursor.keyBytes(), key)
                            ? valueAt(cursor)
                            : null;
            used.recheck(); // throws if a page that we have read is damaged
            return value;
        } finally {
            epochs.unpin(ticket);
        }
    }

    /** All entries, sorted by key. */
    Map<byte[], byte[]> content(SchemaBucket bucket) {
        Map<byte[], byte[]> content = new TreeMap<>(Arrays::compareUnsigned);
        Overlay older = sealedOverlay;
        int ticket = epochs.pin();
        try {
            UsedPages used = new UsedPages();
            Cursor cursor = generations.newest().bucket(bucket).cursor(used);
            for (boolean more = cursor.first(); more; more = cursor.next()) {
                content.put(cursor.keyBytes(), valueAt(cursor));
            }
            used.recheck();
        } finally {
            epochs.unpin(ticket);
        }
        if (older != null) {
            older.applyTo(bucket, content);
        }
        overlay.applyTo(bucket, content);
        return content;
    }

    private static byte[] valueAt(Cursor cursor) {
        ByteView value = new ByteView();
        cursor.value(value);
        return value.toByteArray();
    }

    void put(SchemaBucket bucket, byte[] key, byte[] value) {
        // Copy an empty value, so that it is never the same object as the deletion mark.
        overlay.put(bucket, key, value.length == 0 ? new byte[0] : value);
    }

    void delete(SchemaBucket bucket, byte[] key) {
        overlay.put(bucket, key, Overlay.DELETED);
    }

    boolean isChanged() {
        return overlay.operationCount() > 0;
    }

    /**
     * Closes the current set of changes, which a flush will write. They remain visible until {@link
     * #dropSealed}.
     */
    Overlay seal() {
        Overlay sealed = overlay;
        sealedOverlay = sealed;
        overlay = new Overlay();
        return sealed;
    }

    /**
     * Forgets the sealed changes. The flushing thread calls this once they are in the newest
     * generation.
     */
    void dropSealed() {
        sealedOverlay = null;
    }

    /** Writes sealed changes to the page store. */
    static void write(WriteTransaction write, Overlay changes) {
        changes.changes()
                .forEach((bucket, map) -> {
                    Bucket target = Backend.bucket(write, bucket);
                    map.forEach((key, value) -> {
                        if (Overlay.isDeleted(value)) {
                            target.delete(key);
                        } else {
                            target.put(key, value);
                        }
                    });
                });
    }
}
