package dev.plinth.server.state.apply;

import dev.plinth.server.state.result.ApplyResult;

/**
 * This member's requests that wait for their entry to be applied. Only the apply loop uses this.
 */
public interface Waiters {
    boolean isWaiting(long requestId);

    /**
     * Whether a request still waits, and has the memory for a response of this size. The default,
     * for implementations without a memory budget, is always true.
     */
    default boolean hasMemoryForResponse(long requestId, long bytes) {
        return true;
    }

    /** Passes the result to the waiting request, if there is one, and removes it. */
    void complete(long requestId, ApplyResult result);

    /**
     * Like {@link #complete}, but the result may be held until {@link #releaseHeldResults}, so that
     * several results are delivered together. The default holds nothing.
     *
     * @param startNanos when applying the entry began
     */
    default void completeSoon(long requestId, ApplyResult result, long startNanos) {
        complete(requestId, result);
    }

    /** Completes the waiters whose results are held, in the order of their entries. */
    default void releaseHeldResults() {}
}
