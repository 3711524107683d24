package dev.plinth.server.clients.api;

import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.state.result.RefusedException;

/** Continues a call after a successful wait, and fails it otherwise. */
final class CallBarrier implements BarrierCallback {
    private final UnaryCall call;
    private final Runnable next;

    private CallBarrier(UnaryCall call, Runnable next) {
        this.call = call;
        this.next = next;
    }

    /**
     * Pins the call until the wait is over.
     *
     * @param next must not block
     */
    static BarrierCallback pinning(UnaryCall call, Runnable next) {
        call.pin();
        return new CallBarrier(call, next);
    }

    @Override
    public void passed() {
        try {
            next.run();
        } finally {
            call.unpin();
        }
    }

    @Override
    public void failed(RefusedException reason) {
        call.unpin();
        call.refuse(reason);
    }
}
