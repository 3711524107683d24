package dev.plinth.server.clients.call;

import dev.plinth.server.rpc.Call;

/** Holds back the unary calls that run on a pool, while it is not their turn. */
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

    /** Blocks until a call may read so much more of a long response. Run the result afterwards. */
    default Runnable awaitPiece(Call call, long bytes) throws InterruptedException {
        return () -> {};
    }
}
