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
    private volatile @Nullable PagingIterator listing;

    private @Nullable WatchCursor watch;
    private boolean isClosed;

    ListCursor(Kv kv, Watches watches, KeyRange keys) {
        this.kv = kv;
        this.watches = watches;
        this.keys = keys;
    }

    /**
     * Waits for the next signal: a page of the listing, a batch of changes, or a progress
     * notification.
     *
     * @throws EtcdException.Cancelled if the cursor or the client was closed, or the thread was
     *     interrupted
     * @throws EtcdException if the keys cannot be read
     */
    public ListSignal next() {
        while (true) {
            try {
                WatchCursor activeWatch = currentWatch();
                if (activeWatch == null) {
                    return nextItems();
                }
                switch (activeWatch.next()) {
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
        PagingIterator paging = listing;
        if (paging == null) {
            paging = new PagingIterator(kv.async(), Range.of(keys));
            listing = paging;
        }
        // The revision is 0 until a page has arrived, so a retry of the first page counts as first
        // too.
        boolean isFirst = paging.revision() == 0;
        List<KeyValue> items = paging.nextPage();
        if (paging.hasReadLastPage()) {
            listing = null;
            watchFrom(paging.revision() + 1);
        }
        return new ListSignal.Items(paging.revision(), items, isFirst, paging.hasReadLastPage());
    }

    /** Returns the watch; null while the keys are being listed. Fails if the cursor was closed. */
    private synchronized @Nullable WatchCursor currentWatch() {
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
        PagingIterator unfinished = listing;
        if (unfinished != null) {
            unfinished.close();
            listing = null;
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
        PagingIterator unfinished = listing;
        if (unfinished != null) {
            unfinished.close();
        }
        if (watch != null) {
            watch.close();
        }
    }
}
