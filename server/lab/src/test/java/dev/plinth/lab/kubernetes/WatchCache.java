package dev.plinth.lab.kubernetes;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyValue;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchItem;
import dev.plinth.client.WatchSignal;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A copy of all objects of one kind, from which API servers answer lists. It is filled by a list
 * and kept up to date by a watch. A watch that ends is resumed; if its history has been compacted,
 * the cache lists everything again.
 *
 * <p>The cache fails when a change is missing, duplicated or out of order: each change must be
 * based on the object that the cache holds.
 *
 * <p>A virtual thread reads the watch. Thread-safe.
 */
final class WatchCache implements AutoCloseable {
    private static final int PAGE = 10_000;

    /** While a list waits for the watch, API servers request its progress this often. */
    private static final long PROGRESS_MILLIS = 100;

    private final ObjectStorage storage;
    private final Bytes prefix;
    private final SortedMap<Bytes, KeyValue> items = new TreeMap<>();
    private long revision;
    private long changes;
    private boolean isClosed;
    private @Nullable Throwable failure;
    private @Nullable WatchCursor open;
    private final Thread reader;

    /** Starts reading. */
    WatchCache(ObjectStorage storage, Bytes prefix) {
        this.storage = storage;
        this.prefix = prefix;
        this.reader = Thread.ofVirtual().name("watch-cache-" + prefix).start(this::read);
    }

    /** Reads all pages of the current list. */
    static ObjectStorage.Page listAll(ObjectStorage storage, Bytes prefix, int limit) {
        ObjectStorage.Page page = storage.list(prefix, limit);
        List<KeyValue> items = new ArrayList<>(page.items());
        while (page.next().isPresent()) {
            page = storage.list(prefix, page.next().get(), page.revision(), limit);
            items.addAll(page.items());
        }
        return new ObjectStorage.Page(items, page.revision(), Optional.empty());
    }

    private void read() {
        try {
            while (!isClosed()) {
                try {
                    if (revision() == 0) {
                        take(listAll(storage, prefix, PAGE));
                    }
                    follow();
                } catch (EtcdException.Compacted _) {
                    forget();
                } catch (EtcdException.Unavailable | EtcdException.DeadlineExceeded _) {
                    // The member has stopped or has no leader.
                    pause();
                }
            }
        } catch (InterruptedException | RuntimeException e) {
            fail(e);
        }
    }

    private void follow() {
        try (WatchCursor watch = storage.watch(prefix, revision())) {
            if (!opened(watch)) {
                return;
            }
            while (true) {
                switch (watch.next()) {
                    case WatchSignal.Created _ -> {}
                    case WatchSignal.Batch(var _, var told) -> apply(told);
                    case WatchSignal.Progress(var header) -> reach(header.revision());
                }
            }
        }
    }

    private synchronized boolean opened(WatchCursor watch) {
        open = watch;
        return !isClosed;
    }

    private synchronized void pause() throws InterruptedException {
        if (!isClosed) {
            TimeUnit.MILLISECONDS.timedWait(this, PROGRESS_MILLIS);
        }
    }

    private synchronized boolean isClosed() {
        return isClosed;
    }

    private synchronized void take(ObjectStorage.Page all) {
        items.clear();
        all.items().forEach(item -> items.put(item.key(), item));
        reach(all.revision());
    }

    private synchronized void forget() {
        revision = 0;
    }

    private synchronized void apply(List<WatchItem> told) {
        long complete = revision;
        for (WatchItem change : told) {
            if (change.revision() <= complete) {
                throw new IllegalStateException(change + " arrived after revision " + complete);
            }
            @Nullable KeyValue known = items.get(change.key());
            if (!follows(known, change)) {
                throw new IllegalStateException(change + " does not follow " + known);
            }
            if (change instanceof WatchItem.Put put) {
                items.put(put.key(), put.now());
            } else {
                items.remove(change.key());
            }
            changes++;
            revision = change.revision();
        }
        notifyAll();
    }

    private static boolean follows(@Nullable KeyValue known, WatchItem change) {
        return switch (change) {
            case WatchItem.Put(var now, var before) ->
                    known == null
                            ? now.version() == 1
                            : now.version() == known.version() + 1
                                    && now.createRevision() == known.createRevision()
                                    && before.map(known::equals).orElse(true);
            case WatchItem.Delete(var _, var _, var before) ->
                    known != null && before.map(known::equals).orElse(true);
        };
    }

    private synchronized void reach(long told) {
        revision = Math.max(revision, told);
        notifyAll();
    }

    private synchronized void fail(Throwable e) {
        if (!isClosed) {
            failure = e;
            notifyAll();
        }
    }

    /** Returns the revision of the copy; 0 before the first list. */
    synchronized long revision() {
        return revision;
    }

    /** Returns the number of changes received. */
    synchronized long changes() {
        return changes;
    }

    /**
     * Answers a consistent list as an API server does: it asks etcd for the current revision and
     * waits until the copy has reached it.
     *
     * @throws IllegalStateException if the cache has failed
     */
    List<KeyValue> list() throws InterruptedException {
        return listFrom(storage.list(prefix, 1).revision());
    }

    private synchronized List<KeyValue> listFrom(long least) throws InterruptedException {
        while (revision < least) {
            if (failure != null) {
                throw new IllegalStateException("the watch of " + prefix + " ended", failure);
            }
            storage.requestProgress();
            TimeUnit.MILLISECONDS.timedWait(this, PROGRESS_MILLIS);
        }
        return List.copyOf(items.values());
    }

    /** Returns the object in the copy. */
    synchronized Optional<KeyValue> get(Bytes key) {
        return Optional.ofNullable(items.get(key));
    }

    @Override
    public void close() {
        synchronized (this) {
            isClosed = true;
            if (open != null) {
                open.close();
            }
        }
        try {
            reader.join();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
