package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Receives the requests of a call, and charges them to the call's {@link Permit} while they arrive.
 * It closes the permit when the call ends. It runs on the call's event loop.
 *
 * <p>While the process has keyspaces, a complete request is also charged if no reservation covers
 * it: a request on a stream, a compressed request, or one that has lost its memory because it
 * stopped arriving. Thousands of them could otherwise wait on the heap.
 */
public abstract class RequestReader implements Call.Listener, Permit.Holder, ArrivingRequest.Owner {
    /**
     * This much of a request needs no charge of its own, because the charge for a keyspace's open
     * call covers it.
     */
    static final int FREE_BYTES = 4 << 10;

    protected final Call call;
    protected final Permit permit;
    private final MemoryBudget memory;

    /**
     * Lets a request arrive once it has the turn of {@link #takeEarlyTurnOrWait(int)}; null unless
     * it waits for that turn.
     */
    private @Nullable Runnable arrival;

    /**
     * Charges the copies that a keyspace's lock or election makes of a request of the given length,
     * and returns false if it has refused the call. Null for all other calls.
     */
    private @Nullable IntPredicate tryChargeCopies;

    /**
     * The length that the latest request has announced. It stays -1 for a call from within the
     * process, as from the JSON gateway.
     */
    private int announcedBytes = -1;

    private boolean isRefused;

    @SuppressWarnings("this-escape") // the permit only stores it
    protected RequestReader(Call call, MemoryBudget memory) {
        this.call = call;
        this.memory = memory;
        this.permit = new Permit(call, memory, this);
    }

    public final Call call() {
        return call;
    }

    public final Permit permit() {
        return permit;
    }

    /** Takes over a complete request. */
    protected abstract void received(byte[] array, int offset, int length);

    /** Goes on with a complete request after a wait for a turn or a rate limit. */
    protected abstract void resume();

    /**
     * Whether a request waits for its memory before it arrives. False by default, as for streams;
     * the readers of unary calls return true.
     */
    boolean waitsForMemory() {
        return false;
    }

    /**
     * Lets a long request take an <i>early turn</i> in the scheduler, before it arrives and takes
     * memory. Returns false if it has to wait. The default takes no turn, and returns true.
     */
    protected boolean takeEarlyTurnOrWait(int length) {
        return true;
    }

    /** Called whenever a wait for a turn or a rate limit is over. */
    void waited() {}

    /** Ends the whole call. */
    public void fail(Status status) {
        call.close(status);
    }

    @Override
    public void refuse(RefusedException reason) {
        call.close(ErrorMapping.status(reason));
    }

    final void chargeCopiesWith(IntPredicate tryCharge) {
        tryChargeCopies = tryCharge;
    }

    @Override
    public final Call.Memory announced(int length, @Nullable LongSupplier connectionBytes) {
        announcedBytes = length;
        boolean isSmall = length <= ArrivingRequest.SMALL_BYTES;
        if (permit.arriving() == null && !isSmall && memory.isBounded()) {
            permit.holdArriving(
                    new ArrivingRequest(memory, /* owner= */ waitsForMemory() ? this : null));
        }
        ArrivingRequest arriving = permit.arriving();
        if (!isSmall && !takeEarlyTurnOrWait(length)) {
            // While it waits for its turn, the request takes neither heap nor a reservation that
            // others could wait for.
            if (arriving != null) {
                arriving.postpone(length);
            }
            arrival = () -> arriveLate(length, connectionBytes);
            return Call.Memory.AWAITED;
        }
        if (arriving != null && !arriving.admits(length, connectionBytes)) {
            permit.giveUpTurn();
            return Call.Memory.AWAITED;
        }
        return arriving != null && waitsForMemory() ? Call.Memory.RESERVED : Call.Memory.UNRESERVED;
    }

    /**
     * Reserves the memory for a request that has had to wait for its early turn, and lets it
     * arrive.
     */
    private void arriveLate(int length, @Nullable LongSupplier connectionBytes) {
        ArrivingRequest arriving = permit.arriving();
        if (arriving == null) {
            call.memoryChanged(Call.Memory.UNRESERVED);
        } else if (arriving.admits(length, connectionBytes)) {
            call.memoryChanged(Call.Memory.RESERVED);
        } else {
            permit.giveUpTurn();
        }
    }

    /**
     * Asks for the early turn of a request that the JSON gateway has yet to read and to charge.
     * Returns false if the request has to wait.
     *
     * @param next runs after a wait, unless the call has ended
     */
    public final boolean takeEarlyTurnOrWait(int length, Runnable next) {
        boolean hasTurn = takeEarlyTurnOrWait(length);
        if (!hasTurn) {
            arrival = next;
        }
        return hasTurn;
    }

    @Override
    public final void resumeAfterWait() {
        waited();
        Runnable waiting = arrival;
        arrival = null;
        if (waiting == null) {
            resume();
        } else {
            waiting.run();
        }
    }

    @Override
    public final void admitted() {
        call.memoryChanged(Call.Memory.RESERVED);
    }

    @Override
    public final void reclaimed() {
        call.memoryChanged(Call.Memory.UNRESERVED);
    }

    @Override
    public final void later(Runnable task) {
        call.later(task);
    }

    @Override
    public final void arrived(int bytes) {
        ArrivingRequest arriving = permit.arriving();
        if (arriving == null) {
            return;
        }
        arriving.received(bytes);
        // Beside keyspaces, even a long request that never waits, as on a stream, may be refused.
        if (permit.sharesHeap() && !isRefused && !waitsForMemory() && announcedBytes > FREE_BYTES) {
            try {
                arriving.checkRoom();
            } catch (RefusedException reason) {
                refuseCall(reason);
            }
        }
    }

    private void refuseCall(RefusedException reason) {
        isRefused = true;
        fail(ErrorMapping.status(reason));
    }

    @Override
    public final void message(byte[] array, int offset, int length) {
        if (tryChargeCopies != null && !tryChargeCopies.test(length)) {
            return;
        }
        ArrivingRequest arriving = permit.arriving();
        if (arriving != null) {
            // The request has left the network's buffers, so release the charge for them.
            arriving.read();
        }
        if (!isRefused && (!permit.sharesHeap() || tryChargeRest(length))) {
            received(array, offset, length);
        }
    }

    /**
     * Charges the part of a complete request that its reservation does not cover. Returns false if
     * that has refused the call.
     */
    private boolean tryChargeRest(int length) {
        // This is a unary call from within the process. The gateway charges the body of such a call
        // itself.
        if (announcedBytes < 0 && waitsForMemory()) {
            permit.chargedByGateway(length);
            return true;
        }
        ArrivingRequest arriving = permit.arriving();
        long bytes = length - (arriving == null ? 0 : arriving.heldBytes());
        try {
            if (bytes > FREE_BYTES) {
                permit.chargeUncovered(bytes);
            }
            return true;
        } catch (RefusedException reason) {
            refuseCall(reason);
            return false;
        }
    }

    /**
     * Closes the permit. To do more at the end, override {@link #closed}, which the permit calls.
     */
    @Override
    public final void ended() {
        permit.close();
    }
}
