package dev.plinth.server.clients.call;

import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.state.result.RefusedException;

/** Continues a call after a successful wait, and fails it otherwise. */
public final class CallBarrier implements BarrierCallback {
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
    public static BarrierCallback pinning(UnaryCall call, Runnable next) {
        call.permit().pin();
        return new CallBarrier(call, next);
    }

    @Override
    public void passed() {
        try {
            next.run();
        } finally {
            call.permit().unpin();
        }
    }

    @Override
    public void failed(RefusedException reason) {
        call.permit().unpin();
        call.refuse(reason);
    }
}
