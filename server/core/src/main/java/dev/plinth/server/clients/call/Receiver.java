package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Receives the requests of a call, and charges them to the memory budget while they arrive.
 *
 * <p>While the process has keyspaces, each store also pays for a complete request that this does
 * not cover: one on a stream, one that was compressed, or one that has lost its memory. Thousands
 * of them could wait on the heap.
 */
public abstract class Receiver extends PinnedCall {
    /** The charge for a tenant's open call covers so much of its request. */
    private static final int FREE_BYTES = 4 << 10;

    /** Like the gateway, this counts a request's bytes and what they are decoded to. */
    private static final int GATEWAY_COPIES = 2;

    private final MemoryBudget memory;

    /** Null until a request is large enough to be charged. */
    private @Nullable ArrivingRequest arriving;

    /** Goes on with a request that waits for its turn to arrive; otherwise null. */
    private @Nullable Runnable arrival;

    /** The part of the latest request that {@link #arriving} does not cover. */
    private volatile @Nullable Reservation uncovered;

    /** The length of the latest request on the wire; -1 if the call has no socket. */
    private int announcedBytes = -1;

    /** The length of a request that the gateway charges, but only until the end of the call. */
    private volatile int gatewayBytes;

    private boolean isRefused;

    protected Receiver(Call call, MemoryBudget memory) {
        super(call, memory.isBounded() && memory.quotas().of(Kind.SHARED).isShared());
        this.memory = memory;
    }

    /** Call this before the first request. */
    final void limitAsTenant() {
        if (memory.isBounded()) {
            shareHeap();
        }
    }

    /** Ends the whole call. */
    public void fail(Status status) {
        call.close(status);
    }

    /** Who is told how a wait for memory ends; null if the requests of this call never wait. */
    protected ArrivingRequest.@Nullable Owner owner() {
        return null;
    }

    @Override
    public final Call.Memory announced(int length, @Nullable LongSupplier connectionBytes) {
        announcedBytes = length;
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
            endTurn(/* isMeasured= */ false);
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
            endTurn(/* isMeasured= */ false);
        }
    }

    /**
     * Asks for the turn of a request that the caller has yet to read and to charge. On the loop.
     *
     * @param next runs after a wait, unless the call has ended
     * @return false if the request has been refused, or waits
     */
    public final boolean takeEarlyTurnOrWait(int length, Runnable next) {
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
    protected final void resumeAfterWait() {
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
        if (arriving == null) {
            return;
        }
        arriving.received(bytes);
        if (sharesHeap() && !isRefused && owner() == null && announcedBytes > FREE_BYTES) {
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
        if (arriving != null) {
            arriving.read();
        }
        if (!isRefused && (!sharesHeap() || covers(length))) {
            received(array, offset, length);
        }
    }

    /** Returns false if the call was refused. */
    private boolean covers(int length) {
        // The gateway charges the body of a unary call itself.
        if (announcedBytes < 0 && owner() != null) {
            if (length > gatewayBytes) {
                gatewayBytes = length;
            }
            return true;
        }
        long bytes = length - (arriving == null ? 0 : arriving.heldBytes());
        if (bytes <= FREE_BYTES) {
            return true;
        }
        dropRequest();
        Reservation own = new Reservation(memory, MemoryBudget.Use.REQUESTS);
        uncovered = own;
        try {
            own.acquireArrived(bytes);
            return true;
        } catch (RefusedException reason) {
            refuseCall(reason);
            return false;
        }
    }

    /** A stream calls this when it no longer keeps its latest request. Any thread. */
    protected final void dropRequest() {
        Reservation own = uncovered;
        if (own != null) {
            own.close();
        }
    }

    /** Call this when the client has ended its only request. */
    final void requestEnded() {
        if (arriving != null) {
            arriving.arrived();
        }
    }

    /** Takes over a complete request. */
    protected abstract void received(byte[] array, int offset, int length);

    /** Call this when the request is charged as a log entry. */
    public final void proposed() {
        if (gatewayBytes > 0) {
            gatewayBytes = 0;
        }
        if (arriving != null) {
            arriving.close();
        }
        dropRequest();
    }

    @Override
    public void ended() {
        if (isPinned() && gatewayBytes > FREE_BYTES) {
            Reservation own = new Reservation(memory, MemoryBudget.Use.REQUESTS);
            own.takeOver((long) GATEWAY_COPIES * gatewayBytes);
            dropRequest();
            uncovered = own;
        }
        super.ended();
    }

    @Override
    final void releaseRequest() {
        if (arriving != null) {
            arriving.end();
        }
        dropRequest();
    }
}
