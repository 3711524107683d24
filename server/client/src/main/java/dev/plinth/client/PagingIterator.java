package dev.plinth.client;

import dev.plinth.api.etcdserverpb.RangeStreamResponse;
import io.grpc.stub.BlockingClientCall;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import org.jspecify.annotations.Nullable;

/**
 * Reads a range in pages for {@link Kv#stream} and {@link ListCursor}, all at the revision of the
 * first page. If the server supports it, everything after the first page comes as a stream.
 * Otherwise, or if the stream breaks, each page is a separate call. One thread may use it, but any
 * thread may call {@link #close}.
 */
final class PagingIterator implements Iterator<KeyValue>, AutoCloseable {
    private static final int FIRST_PAGE_ITEMS = 100;
    private static final int PAGE_ITEMS_MAX = 10_000;
    private static final long PAGE_BYTES = 4 << 20;

    /** Appended to a key, it makes the next possible key. */
    private static final Bytes ZERO_BYTE = Bytes.copyOf(new byte[1]);

    private final AsyncKv kv;

    /** The maximum number of items in all pages together; 0 for no limit. */
    private final long limit;

    /** What is left to read. */
    private Range remainingRange;

    /** The revision at which all pages are read; 0 before the first page. */
    private long revision;

    private long itemsRead;

    /** How many items the next separate call asks for, to get about {@link #PAGE_BYTES}. */
    private long pageItems = FIRST_PAGE_ITEMS;

    private boolean hasReadLastPage;

    private boolean mayStream;

    /** The stream, if there is one. {@link #close} may run at any time and must not miss it. */
    private volatile @Nullable BlockingClientCall<?, RangeStreamResponse> stream;

    private volatile boolean isClosed;
    private Iterator<KeyValue> page = Collections.emptyIterator();

    PagingIterator(AsyncKv kv, Range range) {
        switch (range.settings().getSortOrder()) {
            case NONE, ASCEND -> {}
            default ->
                    throw new IllegalArgumentException(
                            "paging requires ascending key order: " + range);
        }
        switch (range.settings().getSortTarget()) {
            case KEY -> {}
            default ->
                    throw new IllegalArgumentException(
                            "paging requires ascending key order: " + range);
        }
        this.kv = kv;
        this.limit = range.settings().getLimit();
        this.remainingRange = range;
        this.mayStream = kv.mayStream(range);
    }

    /** The revision of all pages; known after the first page. */
    long revision() {
        return revision;
    }

    boolean hasReadLastPage() {
        return hasReadLastPage;
    }

    @Override
    public boolean hasNext() {
        while (!page.hasNext() && !hasReadLastPage) {
            page = nextPage().iterator();
        }
        return page.hasNext();
    }

    @Override
    public KeyValue next() {
        if (!hasNext()) {
            throw new NoSuchElementException();
        }
        return page.next();
    }

    /** Returns the next page, which may be empty. Do not call it after the last page. */
    List<KeyValue> nextPage() {
        if (mayStream && revision != 0) {
            List<KeyValue> page = readPageFromStream();
            if (page != null) {
                return page;
            }
        }
        return readPageByCall();
    }

    /**
     * Reads the next page from the stream. Returns null if the server does not support streaming or
     * the stream broke. Separate calls then continue where the stream stopped.
     */
    private @Nullable List<KeyValue> readPageFromStream() {
        try {
            BlockingClientCall<?, RangeStreamResponse> open = stream;
            if (open == null) {
                open = kv.openStream(remainingRange.limit(limit == 0 ? 0 : limit - itemsRead));
                stream = open;
                // If another thread closed this meanwhile, it may have missed the new stream.
                if (isClosed) {
                    close();
                }
            }
            RangeResult part = kv.nextPart(open);
            if (part == null) {
                hasReadLastPage = true;
                return List.of();
            }
            advance(part.items());
            if (hasReadLastPage) {
                close();
            }
            return part.items();
        } catch (EtcdException.Cancelled e) {
            // The reader was closed or interrupted, so separate calls must not go on.
            throw e;
        } catch (EtcdException e) {
            // Whatever the cause, a separate call either reports the same error or succeeds.
            mayStream = false;
            kv.streamFailed(e);
            close();
            return null;
        }
    }

    /** Reads the next page with a call of its own. */
    private List<KeyValue> readPageByCall() {
        long wanted = limit == 0 ? pageItems : Math.min(pageItems, limit - itemsRead);
        RangeResult result = readRange(wanted);
        if (revision == 0) {
            long asked = remainingRange.settings().getRevision();
            revision = asked == 0 ? result.header().revision() : asked;
            remainingRange = remainingRange.at(revision);
        }
        if (!result.more() || result.items().isEmpty()) {
            hasReadLastPage = true;
        }
        advance(result.items());
        pageItems = nextPageSize(result.items());
        return result.items();
    }

    /**
     * Reads up to this many items. A serializable read may reach a member that lags behind the one
     * that sent the first page, and that therefore rejects that page's revision as a future one.
     * This method then switches to linearizable reads, which wait until the member has caught up.
     */
    private RangeResult readRange(long items) {
        try {
            return Await.result(kv.range(remainingRange.limit(items)));
        } catch (EtcdException.Refused e) {
            boolean isBehind = revision != 0 && e.reason() == Reason.FUTURE_REVISION;
            if (!isBehind || !remainingRange.settings().getSerializable()) {
                throw e;
            }
            remainingRange = remainingRange.linearizable();
            return Await.result(kv.range(remainingRange.limit(items)));
        }
    }

    /** Returns how many items like these make up about {@link #PAGE_BYTES}. */
    private static long nextPageSize(List<KeyValue> items) {
        long bytes = 0;
        for (KeyValue item : items) {
            bytes += item.key().size() + item.value().size();
        }
        return Math.clamp(PAGE_BYTES * items.size() / Math.max(1, bytes), 1, PAGE_ITEMS_MAX);
    }

    /** Continues the range after these items. */
    private void advance(List<KeyValue> items) {
        itemsRead += items.size();
        if (limit > 0 && itemsRead >= limit) {
            hasReadLastPage = true;
        }
        if (items.isEmpty()) {
            return;
        }
        KeyRange following = remainderFrom(items.getLast().key().concat(ZERO_BYTE));
        if (following == null) {
            hasReadLastPage = true;
        } else {
            remainingRange = remainingRange.withKeys(following);
        }
    }

    /** Returns the part of the range from this key on; null if nothing can be left. */
    private @Nullable KeyRange remainderFrom(Bytes first) {
        return switch (remainingRange.keys()) {
            case KeyRange.Single _ -> null;
            case KeyRange.From _, KeyRange.All() -> KeyRange.from(first);
            case KeyRange.Between(Bytes _, Bytes to) -> upTo(first, to);
            case KeyRange.Prefix(Bytes prefix) -> upTo(first, prefix.prefixEnd());
        };
    }

    private static @Nullable KeyRange upTo(Bytes first, @Nullable Bytes end) {
        if (end == null) {
            return KeyRange.from(first);
        }
        return first.compareTo(end) < 0 ? KeyRange.between(first, end) : null;
    }

    /** Cancels the stream, and any that is opened later. Separate calls are still possible. */
    @Override
    public void close() {
        isClosed = true;
        BlockingClientCall<?, RangeStreamResponse> open = stream;
        if (open != null) {
            open.cancel("the reader has stopped", /* cause= */ null);
        }
    }
}
