package dev.plinth.client;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Delivers the current keys of a range, then every change exactly once and in order. {@link #next}
 * blocks until there is something to deliver. If a revision that the cursor still needs is
 * compacted, it lists all keys again. One thread at a time may read; any thread may call {@link
 * #close}.
 */
public final class ListCursor implements AutoCloseable {
    private final Kv kv;
    private final Watches watches;
    private final KeyRange keys;

    /** The listing in progress; null while changes are being read. */
    private volatile @Nullable Paging list;

    private @Nullable WatchCursor watch;
    private boolean isClosed;

    ListCursor(Kv kv, Watches watches, KeyRange keys) {
        this.kv = kv;
        this.watches = watches;
        this.keys = keys;
    }

    /**
     * Waits for the next signal.
     *
     * @throws EtcdException.Cancelled if the cursor or the client was closed, or the thread was
     *     interrupted
     * @throws EtcdException if the keys cannot be read
     */
    public ListSignal next() {
        while (true) {
            try {
                WatchCursor open = watchIfOpen();
                if (open == null) {
                    return nextItems();
                }
                switch (open.next()) {
                    case WatchSignal.Created _ -> {}
                    case WatchSignal.Batch(Header header, List<WatchItem> items) -> {
                        return new ListSignal.Changes(header, items);
                    }
                    case WatchSignal.Progress(Header header) -> {
                        return new ListSignal.Progress(header);
                    }
                }
            } catch (EtcdException.Compacted _) {
                resetToListing();
            }
        }
    }

    private ListSignal nextItems() {
        Paging open = list;
        if (open == null) {
            open = new Paging(kv.async(), Range.of(keys));
            list = open;
        }
        // The revision is 0 until a page has arrived, so a retry of the first page counts as first
        // too.
        boolean isFirst = open.revision() == 0;
        List<KeyValue> items = open.nextPage();
        if (open.isLast()) {
            list = null;
            watchFrom(open.revision() + 1);
        }
        return new ListSignal.Items(open.revision(), items, isFirst, open.isLast());
    }

    /** Returns the watch; null while the keys are being listed. Fails if the cursor was closed. */
    private synchronized @Nullable WatchCursor watchIfOpen() {
        if (isClosed) {
            throw EtcdException.of(Reason.WATCH_CANCELED);
        }
        return watch;
    }

    private synchronized void watchFrom(long revision) {
        if (!isClosed) {
            watch = watches.open(WatchSpec.of(keys).from(revision));
        }
    }

    private void resetToListing() {
        Paging unfinished = list;
        if (unfinished != null) {
            unfinished.close();
            list = null;
        }
        synchronized (this) {
            if (watch != null) {
                watch.close();
                watch = null;
            }
        }
    }

    /** Ends the cursor and wakes a thread that waits for changes. */
    @Override
    public synchronized void close() {
        isClosed = true;
        Paging unfinished = list;
        if (unfinished != null) {
            unfinished.close();
        }
        if (watch != null) {
            watch.close();
        }
    }
}
