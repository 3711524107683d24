package dev.plinth.pagestore;

import dev.plinth.pagestore.file.ScanWindow;
import org.jspecify.annotations.Nullable;

/**
 * Creates the cursors for one pass through a large part of a database, which may span any number of
 * transactions. If the database {@linkplain Database#limitCache does not fit into the memory}, its
 * cursors read ahead, and do not evict the pages that other readers use. Only one thread at a time
 * may use it.
 */
public final class Scan implements AutoCloseable {
    private @Nullable ScanWindow window;

    /** Creates a scan. All its cursors must belong to one database. */
    public Scan() {}

    /** Creates a cursor for this scan, which has no position yet. */
    public Cursor cursor(Bucket bucket) {
        return new Cursor(bucket, windowFor(bucket), /* usedPages= */ null);
    }

    /** Creates a cursor for this scan that adds each page that it enters to {@code used}. */
    public Cursor cursor(Bucket bucket, UsedPages used) {
        return new Cursor(bucket, windowFor(bucket), used);
    }

    private ScanWindow windowFor(Bucket bucket) {
        bucket.requireValid();
        if (window == null) {
            window = new ScanWindow(bucket.transaction().database().pageFile().cache());
        }
        return window;
    }

    /**
     * Evicts from the page cache the remaining pages that this scan has loaded. Calling it is
     * optional. The database must still be open.
     */
    @Override
    public void close() {
        if (window != null) {
            window.close();
        }
    }
}
