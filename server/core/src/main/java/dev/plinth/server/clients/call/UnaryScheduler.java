package dev.plinth.server.clients.call;

import dev.plinth.server.rpc.Call;

/**
 * The part of the scheduler that a {@link UnaryCall} uses. The scheduler makes two kinds of work
 * wait for their turn: calls that run on a thread pool, and the pieces of long responses.
 */
public interface UnaryScheduler {
    /** Lets everything pass. */
    UnaryScheduler UNLIMITED = new UnaryScheduler() {};

    /**
     * Returns whether a call may run its handler now. If not, the scheduler either refuses the call
     * or queues it. A queued call asks again after its wait.
     */
    default boolean admitOrWait(UnaryCall call) {
        return true;
    }

    /**
     * Blocks until a call has the turn to read the next {@code bytes} of a long response from the
     * store. Returns an action that ends this turn, which the caller must run after the read.
     */
    default Runnable awaitTurnForPiece(Call call, long bytes) throws InterruptedException {
        return () -> {};
    }
}
