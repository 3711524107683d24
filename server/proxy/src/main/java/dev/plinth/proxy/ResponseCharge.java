package dev.plinth.proxy;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Context;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The memory for the response to one client's call, from its first byte until the client has read
 * it. A member may have far more memory than the proxy, and so send what the proxy cannot hold.
 *
 * <p>A response cannot wait for memory, because it would hold up the connection that all clients
 * share. So a call whose response does not fit is refused. Any thread.
 */
final class ResponseCharge implements AutoCloseable {
    /** The charge of the client's call for which the current thread works. */
    static final Context.Key<ResponseCharge> CURRENT = Context.key("response-charge");

    /** The heap that is planned for each call covers a response of this size. */
    static final int UNCHARGED_BYTES_MAX = 4 << 10;

    private final MemoryBudget memory;
    private final Call call;
    private final Consumer<RefusedException> refuseCall;
    private @Nullable Reservation reservation;
    private boolean isOver;

    ResponseCharge(MemoryBudget memory, Call call, Consumer<RefusedException> refuseCall) {
        this.memory = memory;
        this.call = call;
        this.refuseCall = refuseCall;
    }

    /** Holds at least this much for the current response, or refuses the call and returns false. */
    boolean tryGrowTo(long bytes) {
        if (bytes <= UNCHARGED_BYTES_MAX) {
            return true;
        }
        synchronized (this) {
            if (isOver) {
                return false;
            }
            if (reservation == null) {
                reservation = new Reservation(memory, Use.READS);
                reservation.holdUntilRead(call);
            }
            if (reservation.tryGrowTo(bytes)) {
                return true;
            }
            close();
        }
        refuse(bytes);
        return false;
    }

    private void refuse(long bytes) {
        // The budget takes memory from clients that have stopped reading only while somebody waits.
        // This wait makes room for the client's next attempt.
        if (memory.waitingCalls() == 0) {
            Reservation room = new Reservation(memory, Use.READS);
            room.await(bytes, room::close, _ -> room.close());
        }
        refuseCall.accept(
                memory.refusal(
                        Use.READS,
                        bytes,
                        "or more, but the proxy has "
                                + memory.callBytesMax()
                                + " for all responses; ask for less at a time, or give it more memory"));
    }

    /** Releases the memory of a response that the client has taken. A further one may follow. */
    synchronized void release() {
        if (reservation != null) {
            reservation.close();
            reservation = null;
        }
    }

    @Override
    public synchronized void close() {
        isOver = true;
        release();
    }
}
