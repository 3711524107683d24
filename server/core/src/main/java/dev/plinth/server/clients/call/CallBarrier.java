package dev.plinth.server.clients.call;

import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.state.result.RefusedException;

/**
 * The callback for a unary call that waits for a read barrier or for entries to be applied. It
 * continues the call if the wait succeeds, and refuses the call otherwise.
 */
public final class CallBarrier implements BarrierCallback {
    private final UnaryCall call;
    private final Runnable next;

    private CallBarrier(UnaryCall call, Runnable next) {
        this.call = call;
        this.next = next;
    }

    /**
     * Creates the callback, and pins the call's {@link Permit} until the wait is over. The pin
     * keeps the call's memory charged even if the client cancels meanwhile.
     *
     * @param next continues the call if the wait succeeds; must not block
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
