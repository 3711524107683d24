package dev.plinth.proxy.memory;

import static dev.plinth.proxy.memory.ArrivalMeter.UNCHARGED_BYTES_MAX;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Context;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The memory for the response to one client's call, in bytes, from its first byte until the client
 * has read it. Any thread.
 */
public final class ResponseCharge implements AutoCloseable {
    /** The charge of the client's call for which the current thread works. */
    public static final Context.Key<ResponseCharge> CURRENT = Context.key("response-charge");

    /** The next message of a stream gets at least this much, which covers a member's usual one. */
    private static final long NEXT_MESSAGE_BYTES_MIN = 2 << 20;

    private final MemoryBudget memory;
    private final Call call;
    private final Consumer<RefusedException> refuseCall;
    private @Nullable Reservation reservation;
    private @Nullable ResponseCharge companion;

    /** Whether the response has waited for its turn, and so may grow ahead of those that wait. */
    private boolean hasWaited;

    private boolean isOver;

    public ResponseCharge(MemoryBudget memory, Call call, Consumer<RefusedException> refuseCall) {
        this.memory = memory;
        this.call = call;
        this.refuseCall = refuseCall;
    }

    /** Returns a charge for the same call in another budget. It is closed with this one. */
    synchronized ResponseCharge alsoIn(MemoryBudget other) {
        ResponseCharge second = new ResponseCharge(other, call, refuseCall);
        if (isOver) {
            second.close();
        }
        companion = second;
        return second;
    }

    Call call() {
        return call;
    }

    private Reservation reservation() {
        if (reservation == null) {
            reservation = new Reservation(memory, Use.READS);
            reservation.holdUntilRead(call);
        }
        return reservation;
    }

    /**
     * Holds at least this much for a response that can be asked for again. Returns false, and holds
     * nothing, if that does not fit now or others wait.
     */
    public synchronized boolean tryAcquire(long bytes) {
        if (bytes <= UNCHARGED_BYTES_MAX) {
            return true;
        }
        if (!isOver
                && (hasWaited ? reservation().tryGrowTo(bytes) : reservation().tryAcquire(bytes))) {
            return true;
        }
        release();
        return false;
    }

    /**
     * Holds at least this much for a response that cannot wait, or refuses the call and returns
     * false.
     */
    public boolean holdOrRefuse(long bytes) {
        if (bytes <= UNCHARGED_BYTES_MAX) {
            return true;
        }
        synchronized (this) {
            if (isOver) {
                return false;
            }
            if (reservation().tryOvercommitTo(bytes)) {
                return true;
            }
            close();
        }
        // The budget takes memory from clients that have stopped reading only while somebody waits.
        // This wait makes room for the client's next attempt.
        if (memory.waitingCalls() == 0) {
            Reservation room = new Reservation(memory, Use.READS);
            room.await(bytes, room::close, _ -> room.close());
        }
        refuse(bytes);
        return false;
    }

    private void refuse(long bytes) {
        refuseCall.accept(
                memory.refusal(
                        Use.READS,
                        bytes,
                        "or more, but the proxy has "
                                + memory.callBytesMax()
                                + " for all responses; ask for less at a time, or give it more memory"));
    }

    /**
     * Waits for the memory of a response that has taken {@code shownBytes} without fitting. Refuses
     * the call if it can never fit.
     *
     * @param askAgain runs on the call's loop, unless the call is refused or over before
     */
    void awaitRepetition(long shownBytes, Runnable askAgain) {
        if (shownBytes > memory.callBytesMax()) {
            refuse(shownBytes);
        } else {
            await(ArrivalMeter.bytesToAwait(shownBytes, memory), askAgain);
        }
    }

    /**
     * Releases a stream's message that the client has taken, and waits for the memory of the next
     * one, which cannot be asked for twice.
     */
    void awaitNextMessage(long previousBytes, Runnable read) {
        release();
        long bytes =
                Math.min(
                        Math.max(2 * previousBytes, NEXT_MESSAGE_BYTES_MIN),
                        ArrivalMeter.bytesToAwait(previousBytes, memory));
        if (!memory.isBounded() || tryAcquire(bytes)) {
            read.run();
        } else {
            await(bytes, read);
        }
    }

    /**
     * Waits for this much memory.
     *
     * @param granted runs on the call's loop, unless the call is refused or over before
     */
    synchronized void await(long bytes, Runnable granted) {
        if (!isOver) {
            hasWaited = true;
            // The callbacks may come from a thread that holds the lock of another charge.
            reservation()
                    .await(
                            bytes,
                            () -> call.runLater(granted),
                            reason -> call.runLater(() -> refuseCall.accept(reason)));
        }
    }

    /** Gives back what is held beyond this amount. */
    public synchronized void shrinkTo(long bytes) {
        if (reservation != null) {
            reservation.shrinkTo(bytes);
        }
    }

    /** Releases the memory of a response. A further one may follow. */
    synchronized void release() {
        hasWaited = false;
        if (reservation != null) {
            reservation.close();
            reservation = null;
        }
    }

    @Override
    public synchronized void close() {
        isOver = true;
        release();
        if (companion != null) {
            companion.close();
        }
    }
}
