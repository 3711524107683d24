package dev.plinth.server.clients.call;

import dev.plinth.server.rpc.Call;

/**
 * The scheduler as a {@link UnaryCall} sees it. It holds back the calls that run on a pool, and the
 * pieces of long responses, until it is their turn.
 */
public interface UnaryScheduler {
    /** Lets everything pass. */
    UnaryScheduler OPEN = new UnaryScheduler() {};

    /**
     * Returns whether a call whose request has arrived may start its method now. If not, the call
     * is refused, or this is asked again after a wait.
     */
    default boolean admitOrWait(UnaryCall call) {
        return true;
    }

    /**
     * Blocks until a call has the turn to read the next {@code bytes} of a long response from the
     * store. Returns an action that ends this turn, which the caller must run after the read.
     */
    default Runnable awaitPiece(Call call, long bytes) throws InterruptedException {
        return () -> {};
    }
}
