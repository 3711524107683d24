package dev.plinth.mvcc;

import dev.plinth.mvcc.quota.LiveKeys;
import dev.plinth.mvcc.reclaim.Epochs;
import dev.plinth.pagestore.error.DatabaseException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The {@link ReadView} that {@link KeyValueStore#read} returns: it reads one published state of the
 * store. It pins that state's epoch ({@link Epochs}) until it is closed, so no memory or page that
 * it reads is reused.
 */
final class PinnedView implements ReadView {
    private static final int CLOSED = -1;

    private final KeyValueStore store;
    private final Epochs epochs;

    /** The handle for unpinning the epoch; {@link #CLOSED} once the view is closed. */
    private final AtomicInteger pinTicket;

    private final RangeReader reader;

    /** Root node of the key index in this state. */
    private final int root;

    private final long revision;
    private final long compactRevision;

    PinnedView(
            KeyValueStore store,
            Epochs epochs,
            int pinTicket,
            RangeReader reader,
            int root,
            long revision,
            long compactRevision) {
        this.store = store;
        this.epochs = epochs;
        this.pinTicket = new AtomicInteger(pinTicket);
        this.reader = reader;
        this.root = root;
        this.revision = revision;
        this.compactRevision = compactRevision;
    }

    @Override
    public long revision() {
        return revision;
    }

    @Override
    public long compactRevision() {
        return compactRevision;
    }

    @Override
    public RangeResult range(RangeQuery query) {
        requireOpen();
        try {
            return reader.range(query, root, revision, compactRevision);
        } catch (IllegalStateException e) {
            throw notOpenIfStoreClosed(e);
        }
    }

    @Override
    public @Nullable RangeResult rangeWithin(RangeQuery query, long copiedBytesMax) {
        requireOpen();
        try {
            return reader.rangeWithinCopyLimit(
                    query, copiedBytesMax, root, revision, compactRevision);
        } catch (IllegalStateException e) {
            throw notOpenIfStoreClosed(e);
        }
    }

    /** Reads one part of a list that is sent in several responses. */
    @Override
    public RangeResult piece(RangeQuery query) {
        return pieceWithin(query, Long.MAX_VALUE);
    }

    @Override
    public RangeResult pieceWithin(RangeQuery query, long copiedBytesMax) {
        requireOpen();
        try {
            return reader.rangePart(query, copiedBytesMax, root, revision, compactRevision);
        } catch (IllegalStateException e) {
            throw notOpenIfStoreClosed(e);
        }
    }

    @Override
    public LiveKeys liveKeys() {
        requireOpen();
        return reader.liveKeys(root, revision);
    }

    /**
     * Whether the value of {@code key} at {@code atRevision} comes from the put with revision
     * {@code main} and sub-revision {@code sub}.
     */
    boolean isLivePutAt(byte[] key, long atRevision, long main, int sub) {
        requireOpen();
        try {
            return reader.isLivePutAt(root, key, atRevision, main, sub);
        } catch (IllegalStateException e) {
            throw notOpenIfStoreClosed(e);
        }
    }

    /**
     * Turns an access to freed memory into "database not open" if the store is closed. A closing
     * store waits only a limited time for its views, and then frees the index.
     */
    private RuntimeException notOpenIfStoreClosed(IllegalStateException fault) {
        return store.isClosed() ? new DatabaseException.NotOpen() : fault;
    }

    private void requireOpen() {
        if (pinTicket.get() == CLOSED) {
            throw new IllegalStateException("the view is closed");
        }
    }

    @Override
    public void close() {
        int openTicket = pinTicket.getAndSet(CLOSED);
        if (openTicket != CLOSED) {
            epochs.unpin(openTicket);
        }
    }
}
