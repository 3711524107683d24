package dev.plinth.server.clients.policy;

import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.rpc.Call;
import org.jspecify.annotations.Nullable;

/**
 * Limits the memory that one watch stream holds for a client that does not read. The stream reports
 * here each message that it queues and sends. {@link ChargingWatchLimiter} charges the unread ones.
 * The main store adds the rules of {@link MainWatchLimits}, and keyspaces add stricter ones.
 *
 * <p>In every store, queued events share a quarter of the store's memory budget. A stream that is
 * able to send may exceed that quarter by one message. The default methods add no further limit.
 * Any thread may call these methods.
 */
public interface WatchLimiter {
    WatchLimiter UNLIMITED = new WatchLimiter() {};

    /**
     * A message may include previous key-value pairs ({@code prev_kv}) without reserving memory for
     * them, up to this multiple of the size of its events.
     */
    int PREV_KV_RATIO_MAX = 2;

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
    default long chargeOf(WatchEvents events, boolean withPrevKv) {
        return events.encodedBytes();
    }

    /**
     * Asks for permission to queue events although that may exceed their quarter of the memory
     * budget. Returns null if it is denied. Otherwise the caller must queue the events.
     */
    default @Nullable Grant tryReserve(long bytes, boolean withPrevKv) {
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
     * This is {@code defaultBytesMax} unless the limiter lowers it.
     */
    default int prevKvBytesMax(WatchEvents events, int defaultBytesMax) {
        return defaultBytesMax;
    }

    /**
     * Whether another response without events may be queued while {@code queuedCount} of them are
     * queued already.
     */
    default boolean mayQueueResponse(int queuedCount) {
        return true;
    }

    /** Charges a queued response without events until {@link #responseDequeued}. */
    default void responseQueued(int size) {}

    /** Releases the charge of {@link #responseQueued}. May wake other streams. */
    default void responseDequeued(int size) {}

    /**
     * Call this after sending a message. If the call is then no longer ready for more, the message
     * is charged until {@link #onClientRead}.
     */
    default void sent(Call call, long bytes) {}

    /** Whether a sent message is still charged, because the client has not read it. */
    default boolean isStalled() {
        return false;
    }

    /**
     * Whether the stream may send another message although the call is not ready, that is, before
     * the client has read the earlier messages.
     */
    default boolean maySendAhead() {
        return false;
    }

    /**
     * Releases the charge of {@link #sent}, once the client has read the messages. May wake other
     * streams.
     */
    default void onClientRead() {}

    /** Call this when the call is over, and no more events are offered. */
    default void close() {}
}
