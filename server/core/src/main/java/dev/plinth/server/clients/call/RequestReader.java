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
 * Receives the requests of a call. While they arrive, it <em>charges</em> them: it counts their
 * memory in the call's {@link Permit}, which tracks what the call holds of the member's limits. It
 * closes the permit when the call ends. It runs on the call's event loop.
 *
 * <p>A long unary request first waits for an <em>early turn</em> in the scheduler, and for a
 * reservation of memory. Only then may the client send it.
 *
 * <p>A complete request is also charged if no reservation covers it. That applies to a request on a
 * stream, a compressed request, and a request that has lost its reservation because it stalled.
 * Thousands of them could otherwise wait on the heap.
 */
public abstract class RequestReader implements Call.Listener, Permit.Holder, ArrivingRequest.Owner {
    /**
     * This much of a request needs no charge of its own, because the heap that is planned for each
     * call covers it.
     */
    static final int UNCHARGED_BYTES_MAX = 4 << 10;

    protected final Call call;
    protected final Permit permit;
    private final MemoryBudget memory;

    /**
     * What to run when the wait in {@link #takeEarlyTurnOrWait(int)} is over: it lets the client
     * send the request. Null unless the call is in that wait.
     */
    private @Nullable Runnable afterEarlyTurn;

    /**
     * Set only for lock and election calls, which keep copies of their request. It takes the
     * request's length, charges those copies, and returns false if it has refused the call.
     */
    private @Nullable IntPredicate tryChargeCopies;

    /**
     * The length that the latest request has announced. It stays -1 for a call from within the
     * process, as from the JSON gateway.
     */
    private int announcedBytes = -1;

    private boolean isRefused;

    /** Checks the login before a long request. Null if that has passed, or is not needed. */
    private @Nullable Callers loginCheck;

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
     * Whether a request must wait for its reservation of memory before the client may send it. True
     * for unary calls, and false for streams.
     */
    protected boolean waitsForMemory() {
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
    void onWaitOver() {}

    /** Call this when the client has nothing more to send, so that the budget stops checking it. */
    protected final void markRequestComplete() {
        ArrivingRequest arriving = permit.arrivingRequest();
        if (arriving != null) {
            arriving.markComplete();
        }
    }

    /** Ends the whole call. */
    public void fail(Status status) {
        call.close(status);
    }

    @Override
    public void refuse(RefusedException reason) {
        call.close(ErrorMapping.status(reason));
    }

    final void requireLoginForLongRequests(Callers callers) {
        loginCheck = callers;
    }

    /**
     * Refuses a long request if its client has not logged in; see {@link LoginRequirement}. Returns
     * false after a refusal, and if this member does not know the call's token yet.
     */
    private boolean tryPassLogin(int length) {
        Callers callers = loginCheck;
        if (callers == null || length <= LoginRequirement.ANONYMOUS_BYTES_MAX) {
            return true;
        }
        try {
            if (callers.tryCheckLogin(call)) {
                loginCheck = null;
            }
        } catch (RefusedException reason) {
            refuseCall(reason);
        }
        return loginCheck == null;
    }

    /** Takes the steps before a request's memory is reserved. Returns false unless it may go on. */
    private boolean passLoginAndTurnOrWait(int length) {
        if (tryPassLogin(length)) {
            return takeEarlyTurnOrWait(length);
        }
        if (!isRefused && loginCheck != null) {
            // Anybody can make up a token with a future index.
            permit.suspend();
            loginCheck.identify(
                    permit,
                    _ -> permit.resumeLater(),
                    reason -> call.runLater(() -> refuseIfOpen(reason)));
        }
        return false;
    }

    final void chargeCopiesWith(IntPredicate tryCharge) {
        tryChargeCopies = tryCharge;
    }

    @Override
    public final Call.MemoryState onLengthAnnounced(
            int length, @Nullable LongSupplier connectionBytes) {
        announcedBytes = length;
        boolean isSmall = length <= ArrivingRequest.SMALL_BYTES;
        if (permit.arrivingRequest() == null && !isSmall && memory.isBounded()) {
            permit.holdArriving(
                    new ArrivingRequest(memory, /* owner= */ waitsForMemory() ? this : null));
        }
        ArrivingRequest arriving = permit.arrivingRequest();
        if (!isSmall && !passLoginAndTurnOrWait(length)) {
            // While it waits for its turn, the request takes neither heap nor a reservation that
            // others could wait for.
            if (arriving != null) {
                arriving.postponeReservation(length);
            }
            afterEarlyTurn = () -> reserveAfterEarlyTurn(length, connectionBytes);
            return Call.MemoryState.AWAITED;
        }
        if (arriving != null && !arriving.reserveOrWait(length, connectionBytes)) {
            permit.giveUpTurn();
            return Call.MemoryState.AWAITED;
        }
        return arriving != null && waitsForMemory()
                ? Call.MemoryState.RESERVED
                : Call.MemoryState.UNRESERVED;
    }

    /**
     * Reserves the memory for a request that has had to wait for its early turn, and lets it
     * arrive.
     */
    private void reserveAfterEarlyTurn(int length, @Nullable LongSupplier connectionBytes) {
        ArrivingRequest arriving = permit.arrivingRequest();
        if (arriving == null || !waitsForMemory()) {
            call.setMemoryState(Call.MemoryState.UNRESERVED);
        } else if (arriving.reserveOrWait(length, connectionBytes)) {
            call.setMemoryState(Call.MemoryState.RESERVED);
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
        boolean hasTurn = passLoginAndTurnOrWait(length);
        if (!hasTurn) {
            afterEarlyTurn = next;
        }
        return hasTurn;
    }

    @Override
    public final void resumeAfterWait() {
        onWaitOver();
        Runnable waiting = afterEarlyTurn;
        afterEarlyTurn = null;
        if (waiting == null) {
            resume();
        } else {
            waiting.run();
        }
    }

    @Override
    public final void onMemoryReserved() {
        call.setMemoryState(Call.MemoryState.RESERVED);
    }

    @Override
    public final void onMemoryReclaimed() {
        call.setMemoryState(Call.MemoryState.UNRESERVED);
    }

    @Override
    public final void runLater(Runnable task) {
        call.runLater(task);
    }

    @Override
    public final void onBytesArrived(int bytes) {
        ArrivingRequest arriving = permit.arrivingRequest();
        if (arriving == null) {
            return;
        }
        arriving.received(bytes);
        // A long request may be refused even if it never waits for
        // memory, as on a stream.
        if (!isRefused && !waitsForMemory() && announcedBytes > UNCHARGED_BYTES_MAX) {
            try {
                arriving.checkRoom();
            } catch (RefusedException reason) {
                refuseCall(reason);
            }
        }
    }

    private void refuseIfOpen(RefusedException reason) {
        if (!isRefused && !permit.isClosed()) {
            refuseCall(reason);
        }
    }

    private void refuseCall(RefusedException reason) {
        isRefused = true;
        fail(ErrorMapping.status(reason));
    }

    @Override
    public final void onMessage(byte[] array, int offset, int length) {
        // A compressed request, and one from a stream of JSON, shows its length only now.
        if (!tryPassLogin(length) && isRefused) {
            return;
        }
        if (tryChargeCopies != null && !tryChargeCopies.test(length)) {
            return;
        }
        ArrivingRequest arriving = permit.arrivingRequest();
        if (arriving != null) {
            // The request has left the network's buffers, so release the charge for them.
            arriving.releaseUnreservedBytes();
        }
        if (!isRefused && (length <= UNCHARGED_BYTES_MAX || tryChargeRest(length))) {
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
            permit.recordGatewayCharge(length);
            return true;
        }
        ArrivingRequest arriving = permit.arrivingRequest();
        long bytes = length - (arriving == null ? 0 : arriving.heldBytes());
        try {
            if (bytes > UNCHARGED_BYTES_MAX) {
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
    public final void onEnded() {
        permit.close();
    }
}
