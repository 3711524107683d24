package dev.plinth.server.clients.policy;

import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.rpc.Call;
import org.jspecify.annotations.Nullable;

/**
 * Limits the memory that one watch stream holds for a client that does not read. The stream reports
 * here each message that it queues and sends. The main store uses the defaults, and keyspaces have
 * a stricter implementation.
 *
 * <p>In every store, queued events share a quarter of the budget, and a stream that can send may
 * exceed that with one message. The defaults add nothing to this. Any thread.
 */
public interface WatchLimiter {
    WatchLimiter UNLIMITED = new WatchLimiter() {};

    /** How many times the size of events their previous pairs may add to a plain message. */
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

    /** What to charge for queued events. */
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

    /** Counts events for the connection. The caller charges the budget. */
    default void queued(long bytes) {}

    /** Undoes {@link #queued}. May wake other streams. */
    default void dequeued(long bytes, Grant grant) {}

    /** How much previous pairs may add to events without waiting for memory. */
    default int addedBytesMax(WatchEvents events, int usualBytes) {
        return usualBytes;
    }

    /** Whether another response without events may wait beside so many. */
    default boolean fitsResponse(int waiting) {
        return true;
    }

    /** Charges such a response until {@link #responseDequeued}. */
    default void responseQueued(int size) {}

    /** Releases the charge of {@link #responseQueued}. May wake other streams. */
    default void responseDequeued(int size) {}

    /** Call this after sending a message. Charges it until {@link #wasRead}, if it has to wait. */
    default void sent(Call call, long bytes) {}

    /** Whether a message that was sent is still charged. */
    default boolean isStalled() {
        return false;
    }

    /** Whether another message may follow those that wait, although the call is not ready. */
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
