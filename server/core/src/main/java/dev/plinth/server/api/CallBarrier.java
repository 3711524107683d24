package dev.plinth.server.api;

import dev.plinth.server.call.UnaryCall;
import dev.plinth.server.member.Barrier;
import dev.plinth.server.member.RefusedException;

/**
 * Continues a call after a successful wait, and fails it otherwise.
 *
 * @param next must not block
 */
record CallBarrier(UnaryCall call, Runnable next) implements Barrier {
    @Override
    public void passed() {
        next.run();
    }

    @Override
    public void failed(RefusedException reason) {
        call.refuse(reason);
    }
}
