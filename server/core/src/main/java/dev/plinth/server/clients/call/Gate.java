package dev.plinth.server.clients.call;

import dev.plinth.server.rpc.Call;

/** Holds calls back while it is not their turn. */
public interface Gate {
    /** Lets everything pass. */
    Gate OPEN = new Gate() {};

    /**
     * Whether a call that has its request may start its method. Otherwise, it is refused, or {@link
     * Receiver#resume} follows.
     */
    default boolean passes(UnaryCall call) {
        return true;
    }

    /** Blocks until a call may read so much more of a long response. Run the result afterwards. */
    default Runnable awaitPiece(Call call, long bytes) throws InterruptedException {
        return () -> {};
    }
}
