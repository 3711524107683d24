package dev.plinth.server.clients.policy;

import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.rpc.Call;
import org.jspecify.annotations.Nullable;

/**
 * Limits the memory that one watch stream holds for a client that does not read. The stream reports
 * here each message that it queues and sends. The main store uses the defaults, and keyspaces have
 * a stricter implementation.
 *
 * <p>In every store, queued events share a quarter of the store's memory budget, and a stream that
 * can send may exceed that with one message. The defaults add no limit to this. Any thread may call
 * these methods.
 */
public interface WatchLimiter {
    WatchLimiter UNLIMITED = new WatchLimiter() {};

    /**
     * Limits the previous key-value pairs ({@code prev_kv}) that are added to a message without
     * reserving memory for them. They may be this many times as large as the message's events.
     */
    int PREVIOUS_RATIO_MAX = 2;

    /**
     * The permission from {@link #tryReserve} to queue events, with any memory that was reserved
     * for them. It goes back to the limiter with {@link #dequeued}.
     */
    interface Grant {
        /** Holds nothing that must be released. */
        Grant FREE = () -> {};

        void release();
    }

    /** Returns how many bytes to charge to the budget for queued events. */
    default long chargeOf(WatchEvents events, boolean previousPairs) {
        return events.encodedBytes();
    }

    /**
     * Asks whether events with this charge may be queued even beyond the quarter of the budget.
     * Returns null if not. Otherwise the caller must queue them.
     */
    default @Nullable Grant tryReserve(long bytes, boolean previousPairs) {
        return Grant.FREE;
    }

    /**
     * Adds the charge of queued events to what the stream's connection holds. The caller charges
     * the budget itself.
     */
    default void queued(long bytes) {}

    /** Undoes {@link #queued}. May wake other streams. */
    default void dequeued(long bytes, Grant grant) {}

    /**
     * Returns how many bytes the previous pairs may add to these events without waiting for memory.
     * This is {@code usualBytes} unless the limiter lowers it.
     */
    default int addedBytesMax(WatchEvents events, int usualBytes) {
        return usualBytes;
    }

    /**
     * Whether another response without events may be queued while {@code waiting} of them are
     * queued already.
     */
    default boolean fitsResponse(int waiting) {
        return true;
    }

    /** Charges a queued response without events until {@link #responseDequeued}. */
    default void responseQueued(int size) {}

    /** Releases the charge of {@link #responseQueued}. May wake other streams. */
    default void responseDequeued(int size) {}

    /**
     * Call this after sending a message. If the call is then no longer ready for more, the message
     * is charged until {@link #wasRead}.
     */
    default void sent(Call call, long bytes) {}

    /** Whether a message that was sent is still charged. */
    default boolean isStalled() {
        return false;
    }

    /**
     * Whether another message may be sent after those that the client has not read yet, although
     * the call is not ready.
     */
    default boolean maySendAhead() {
        return false;
    }

    /**
     * Releases the charge of {@link #sent}, once the client has read the messages. May wake other
     * streams.
     */
    default void wasRead() {}

    /** Call this when the call is over, and no more events are offered. */
    default void close() {}
}
