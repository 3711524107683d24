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
     * Whether a call that has its request may start its method. Otherwise, it is refused, or comes
     * here again after a wait.
     */
    default boolean admitOrWait(UnaryCall call) {
        return true;
    }

    /**
     * Blocks until a call may read so much more of a long response. Returns an action that ends
     * this turn, which the caller must run after the read.
     */
    default Runnable awaitPiece(Call call, long bytes) throws InterruptedException {
        return () -> {};
    }
}
