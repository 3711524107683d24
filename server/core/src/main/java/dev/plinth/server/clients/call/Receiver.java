package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.rpc.Call;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Receives the requests of a call, and charges them to the memory budget while they arrive. */
public abstract class Receiver extends TurnTaker {
    private final MemoryBudget memory;

    /** Null until a request is large enough to be charged. */
    private @Nullable ArrivingRequest arriving;

    /** Goes on with a request that waits for its turn to arrive; otherwise null. */
    private @Nullable Runnable arrival;

    protected Receiver(Call call, MemoryBudget memory) {
        super(call);
        this.memory = memory;
    }

    /** Who is told how a wait for memory ends; null if the requests of this call never wait. */
    protected ArrivingRequest.@Nullable Owner owner() {
        return null;
    }

    @Override
    public final Call.Memory announced(int length, @Nullable LongSupplier connectionBytes) {
        boolean isSmall = length <= ArrivingRequest.SMALL_BYTES;
        if (arriving == null && !isSmall && memory.isBounded()) {
            arriving = new ArrivingRequest(memory, owner());
        }
        if (!isSmall && !mayArrive(length)) {
            // It takes neither heap nor a part of the budget that others could wait for.
            ArrivingRequest request = arriving;
            if (request != null) {
                request.postpone(length);
            }
            arrival = () -> arriveLate(length, connectionBytes);
            return Call.Memory.AWAITED;
        }
        if (arriving != null && !arriving.admits(length, connectionBytes)) {
            leave(/* isMeasured= */ false);
            return Call.Memory.AWAITED;
        }
        return arriving != null && owner() != null ? Call.Memory.RESERVED : Call.Memory.UNRESERVED;
    }

    private void arriveLate(int length, @Nullable LongSupplier connectionBytes) {
        if (arriving == null) {
            call.memoryChanged(Call.Memory.UNRESERVED);
        } else if (arriving.admits(length, connectionBytes)) {
            call.memoryChanged(Call.Memory.RESERVED);
        } else {
            leave(/* isMeasured= */ false);
        }
    }

    /**
     * Asks for the turn of a request that the caller has yet to read and to charge. On the loop.
     *
     * @param next runs after a wait, unless the call has ended
     * @return false if the request has been refused, or waits
     */
    public final boolean takesTurnFor(int length, Runnable next) {
        boolean passes = mayArrive(length);
        if (!passes) {
            arrival = next;
        }
        return passes;
    }

    /** Returns false if a request of this length has been refused, or waits for its turn. */
    protected boolean mayArrive(int length) {
        return true;
    }

    @Override
    protected final void turnCame() {
        waited();
        Runnable waiting = arrival;
        arrival = null;
        if (waiting == null) {
            resume();
        } else {
            waiting.run();
        }
    }

    /** Any wait for a turn or a limit is over. */
    protected void waited() {}

    /** Goes on with a complete request after such a wait. */
    protected abstract void resume();

    @Override
    public final void arrived(int bytes) {
        if (arriving != null) {
            arriving.received(bytes);
        }
    }

    @Override
    public final void message(byte[] array, int offset, int length) {
        if (arriving != null) {
            arriving.read();
        }
        received(array, offset, length);
    }

    /** Takes over a complete request. */
    protected abstract void received(byte[] array, int offset, int length);

    /** Call this when the request is charged as a log entry. */
    public final void proposed() {
        if (arriving != null) {
            arriving.close();
        }
    }

    @Override
    public void ended() {
        super.ended();
        if (arriving != null) {
            arriving.end();
        }
    }
}
