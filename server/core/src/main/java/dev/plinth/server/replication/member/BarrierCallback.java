package dev.plinth.server.replication.member;

import dev.plinth.server.state.result.RefusedException;
import java.util.function.Consumer;

/**
 * Receives the result of a wait, such as that at the barrier before a linearizable read. One of the
 * methods is called exactly once, on a thread that must not be blocked.
 */
public interface BarrierCallback {
    /** The awaited event has happened. */
    void passed();

    /** The awaited event will not happen. */
    void failed(RefusedException reason);

    /**
     * Creates a callback from two lambdas. Use it only for rare waits, because it allocates three
     * objects, where a class of its own allocates one.
     */
    static BarrierCallback of(Runnable onPassed, Consumer<RefusedException> onFailed) {
        return new BarrierCallback() {
            @Override
            public void passed() {
                onPassed.run();
            }

            @Override
            public void failed(RefusedException reason) {
                onFailed.accept(reason);
            }
        };
    }
}
