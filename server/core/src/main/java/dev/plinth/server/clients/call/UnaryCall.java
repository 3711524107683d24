package dev.plinth.server.clients.call;

import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.encoding.ResponsePacer;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import io.grpc.Status;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * A call with a single request and a single response. Its {@link #reader} receives the request, and
 * its {@link #permit} keeps track of its turn and its memory. Any thread may respond; only the
 * first response counts.
 */
public abstract class UnaryCall implements SingleRequest.Method, ResponsePacer {
    /** The objects that all unary calls of a store share. */
    public record Shared(
            LocalMember member,
            SlowCalls slowCalls,
            CallObservers observers,
            MemoryBudget memory,
            UnaryScheduler scheduler) {
        /** For calls that are not scheduled. */
        public Shared(
                LocalMember member,
                SlowCalls slowCalls,
                CallObservers observers,
                MemoryBudget memory) {
            this(member, slowCalls, observers, memory, UnaryScheduler.UNLIMITED);
        }
    }

    private static final VarHandle RESPONDED;

    static {
        try {
            RESPONDED =
                    MethodHandles.lookup()
                            .findVarHandle(UnaryCall.class, "responded", boolean.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    private final Call call;
    private final SingleRequest reader;
    private final Permit permit;
    private final Shared shared;
    private final long startNanos;

    // workStartNanos is when a read began or a write was proposed. readDoneNanos is when a read was
    // complete. Each is 0 if that has not happened.
    private volatile long workStartNanos;
    private volatile long readDoneNanos;

    /**
     * The request, for observers and the log. Set before the method starts, and perhaps again
     * before it proposes the request.
     */
    private @Nullable Object request;

    /** Whether somebody observed calls when this one began. */
    private final boolean isObserved;

    /**
     * The user's name, from {@link #recordUser}. Set before the call is passed to another thread.
     */
    private @Nullable String user;

    private volatile boolean responded;

    // Set before the call is passed to another thread.
    private boolean hasAskedForTurn;
    private long waitedNanos;

    /**
     * @param executor runs the method; null for the call's event loop
     */
    @SuppressWarnings("this-escape") // the reader only stores it
    protected UnaryCall(Call call, Shared shared, @Nullable Executor executor) {
        this.call = call;
        this.reader = new SingleRequest(call, shared.memory(), executor, this);
        this.permit = reader.permit();
        this.shared = shared;
        this.isObserved = shared.observers().isActive();
        this.startNanos = shared.slowCalls().nowNanos();
    }

    public final Call call() {
        return call;
    }

    /** The call's listener. */
    public final SingleRequest reader() {
        return reader;
    }

    public final Permit permit() {
        return permit;
    }

    /** Starts the method, which may respond at once or later. */
    protected abstract void run() throws RefusedException;

    @Override
    public final void start(SingleRequest received) {
        try {
            run();
        } catch (RefusedException | RuntimeException | Error fault) {
            failWith(fault);
        }
    }

    @Override
    public final boolean waitsForMemory() {
        return true;
    }

    @Override
    public final boolean admitOrWait() {
        return shared.scheduler().admitOrWait(this);
    }

    /**
     * Records that the call has asked for its turn. The {@link UnaryScheduler} sees a call again
     * after each wait, and must not ask twice.
     */
    public final void markAskedForTurn() {
        hasAskedForTurn = true;
    }

    public final boolean hasAskedForTurn() {
        return hasAskedForTurn;
    }

    /**
     * Records how long the call has waited so far, at the end of each wait for a turn or a rate
     * limit.
     */
    @Override
    public void onWaitOver() {
        waitedNanos = ageNanos();
    }

    /** The time since the call's headers were read. */
    protected final long ageNanos() {
        return shared.slowCalls().nowNanos() - startNanos;
    }

    @Override
    public final boolean awaitRoom() throws InterruptedException {
        return reader.awaitRoom();
    }

    @Override
    public final Runnable awaitTurn(long bytes) throws InterruptedException {
        return shared.scheduler().awaitTurnForPiece(call, bytes);
    }

    /**
     * Called when the call has done its work and is about to respond, so that a subclass can report
     * the cost to the scheduler.
     *
     * @param bytes the size of the response; 0 if it is read from the store only while it is sent
     * @param readNanos how long the read took; 0 for a write
     */
    protected void onWorkDone(long bytes, long readNanos) {}

    /** Stores the request, for the observers and the log of slow calls. */
    public void recordRequest(Object newRequest) {
        request = newRequest;
    }

    /**
     * Records the call's user for the observers. They cannot look the user up afterwards, because
     * the call may invalidate its own token.
     */
    public void recordUser(String name) {
        user = name;
    }

    /** Records when a read began and when it was complete, for the log of slow calls. */
    public void recordReadTimes(long begunNanos, long doneNanos) {
        workStartNanos = begunNanos;
        readDoneNanos = doneNanos;
    }

    /** Records that a write is about to be proposed, for the log of slow calls. */
    public void recordProposalTime() {
        workStartNanos = shared.slowCalls().nowNanos();
    }

    /** Whether the call is made within this process: by the JSON gateway, or by another service. */
    public boolean isInProcess() {
        // Only gRPC connections count their unread responses.
        return Client.of(call).unread() == null;
    }

    @Override
    public void closed() {
        if (permit.isSuspended() && isCancelled()) {
            // The call was cancelled while it waited, so no code will resume it. Failing it here
            // lets the observers see it.
            onWaitOver();
            fail(Status.CANCELLED);
        }
    }

    public boolean isCancelled() {
        return call.isCancelled();
    }

    /**
     * Whether the caller is still waiting. This checks the deadline directly, because after the
     * process was frozen, the deadline's timer may not have run yet.
     */
    public final boolean isAwaited() {
        return !responded && !call.isCancelled() && call.nanosLeft() > 0;
    }

    /** The time until the caller's deadline; {@link Long#MAX_VALUE} if there is none. */
    public long nanosLeft() {
        return call.nanosLeft();
    }

    /** Sends a response that consists of {@code body} and a header with {@code revision}. */
    public void respond(long revision, ResponseBody body) {
        respond(withHeader(revision, body));
    }

    private EncodedResponse withHeader(long revision, ResponseBody body) {
        LocalMember member = shared.member();
        return EncodedResponse.of(
                member.clusterId(), member.memberId(), revision, member.raftTerm(), body);
    }

    public void respond(EncodedResponse response) {
        if (!RESPONDED.compareAndSet(this, false, true)) {
            // The call has ended with another response or an error, so drop this one.
            response.release();
            permit.giveUpTurn();
            permit.releaseUnread();
            return;
        }
        permit.countAgainstLimits(response.size());
        long readNanos = readDoneNanos == 0 ? 0 : readDoneNanos - workStartNanos;
        onWorkDone(response.isPaced() ? 0 : response.size(), readNanos);
        int size = response.size();
        if (response.isPaced()) {
            // The body is read from the store in pieces while it is sent. Each piece takes a turn
            // of its own, so end the call's turn first.
            permit.endTurn(/* isMeasured= */ true);
        } else {
            permit.countUnread(size);
        }
        try {
            call.respond(response);
        } finally {
            permit.endTurn(/* isMeasured= */ true);
        }
        // Shrink the reservation to the response's own size, because a slow client can hold it for
        // long. A short response needs no charge.
        permit.shrinkResponseTo(size < UnreadResponses.COUNTED_BYTES_MIN ? 0 : size);
        report(response, Status.OK);
    }

    public void refuse(RefusedException reason) {
        fail(ErrorMapping.status(reason));
    }

    /**
     * Ends the call with etcd's error if the response is too large for a message.
     *
     * @param bodyBytes size of the response without its header
     * @return whether it is too large
     */
    public boolean refuseIfTooLarge(long revision, long bodyBytes) {
        if (bodyBytes <= Integer.MAX_VALUE - EncodedResponse.HEADER_BYTES_MAX) {
            return false;
        }
        long bytes = bodyBytes + withHeader(revision, ResponseBody.EMPTY).size();
        if (bytes <= Integer.MAX_VALUE) {
            return false;
        }
        fail(
                Status.RESOURCE_EXHAUSTED.withDescription(
                        "grpc: trying to send message larger than max ("
                                + bytes
                                + " vs. "
                                + Integer.MAX_VALUE
                                + ")"));
        return true;
    }

    /** Ends the call with the status for an exception. Logs it if it is an internal error. */
    public void failWith(Throwable fault) {
        fail(CallGuard.statusOfFailure(call, fault, shared.slowCalls().log()));
    }

    @Override
    public void fail(Status status) {
        permit.giveUpTurn();
        if (RESPONDED.compareAndSet(this, false, true)) {
            call.close(status);
            report(/* response= */ null, status);
        }
    }

    /**
     * Reports the end of the call to the observers, the log of refusals, and the log of slow calls.
     */
    private void report(@Nullable EncodedResponse response, Status status) {
        if (isObserved) {
            EndedCall.Result result =
                    response == null ? EndedCall.Result.of(status) : response.asResult();
            shared.observers()
                    .reportCall(
                            new EndedCall(
                                    call,
                                    Client.of(call).origin(),
                                    user,
                                    request,
                                    startNanos,
                                    waitedNanos,
                                    result));
        }
        if (!status.isOk()) {
            RefusalLog.logIfNeeded(
                    request,
                    call.headers(),
                    status,
                    shared.member().memberId(),
                    shared.slowCalls().log());
        }
        shared.slowCalls()
                .record(
                        call,
                        request,
                        response,
                        status,
                        waitedNanos,
                        startNanos,
                        workStartNanos,
                        readDoneNanos);
    }
}
