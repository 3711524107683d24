package dev.plinth.server.clients.call;

import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import io.grpc.Status;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLongFieldUpdater;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** A call with a single response. Any thread may respond; only the first response counts. */
public abstract class UnaryCall extends SingleRequest implements ArrivingRequest.Owner {
    /** What the calls of a member share. */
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
            this(member, slowCalls, observers, memory, UnaryScheduler.OPEN);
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

    /** A call that waits for memory asks for this part more, since its response may grow. */
    private static final int GROWTH_PARTS = 16;

    private static final AtomicLongFieldUpdater<UnaryCall> PROPOSAL =
            AtomicLongFieldUpdater.newUpdater(UnaryCall.class, "proposal");

    private final Shared shared;
    private final long startNanos;

    // When a read could begin, and when it was complete; 0 if there was none.
    private volatile long readableNanos;
    private volatile long foundNanos;

    /** Set before the method starts, and perhaps again before it proposes the request. */
    private @Nullable Object request;

    /** Whether somebody observed calls when this one began. */
    private final boolean isObserved;

    /** Set before the call is passed to another thread. */
    private @Nullable String user;

    private volatile boolean responded;

    /** What a proposal keeps besides its entry: negative until that is charged; 0 without one. */
    private volatile long proposal;

    /** The memory for the response, until the call ends. Null as long as it needs none. */
    private volatile @Nullable Reservation responseMemory;

    /**
     * The responses that the client has not read yet, on this call's connection. Null for calls of
     * the gateway, which takes one response at a time.
     */
    private final @Nullable UnreadResponses unread;

    /** Whether to tell {@link #unread} when the call ends. Set before the call uses it. */
    private volatile boolean isAmongUnread;

    /** The bytes that {@link #unread} counts for this response; guarded by its lock. */
    long unreadBytes;

    // Set before the call is passed to another thread.
    private @Nullable LongConsumer responseLimits;
    private boolean hasAskedForTurn;
    private long waitedNanos;

    /**
     * @param executor runs the method; null for the call's event loop
     */
    protected UnaryCall(Call call, Shared shared, @Nullable Executor executor) {
        super(call, shared.memory(), executor);
        this.shared = shared;
        this.unread = Client.of(call).unread();
        this.isObserved = shared.observers().isActive();
        this.startNanos = shared.slowCalls().nowNanos();
    }

    /** Starts the method, which may respond at once or later. */
    protected abstract void run() throws RefusedException;

    @Override
    protected final void start() {
        try {
            run();
        } catch (RefusedException | RuntimeException | Error fault) {
            failWith(fault);
        }
    }

    @Override
    protected final ArrivingRequest.Owner owner() {
        return this;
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
    protected final boolean mayStart() {
        return shared.scheduler().admitOrWait(this);
    }

    /**
     * The {@link UnaryScheduler} sees a call again after each wait, and marks here how far it has
     * come.
     */
    public final void asksForTurn() {
        hasAskedForTurn = true;
    }

    public final boolean hasAskedForTurn() {
        return hasAskedForTurn;
    }

    /** Tells the call's limits how large its response is. */
    public final void countResponseWith(LongConsumer limits) {
        responseLimits = limits;
    }

    /** Whether its limits have counted the request. */
    public final boolean hasPassedLimits() {
        return responseLimits != null;
    }

    @Override
    protected final void waited() {
        waitedNanos = shared.slowCalls().nowNanos() - startNanos;
    }

    @Override
    public final Runnable awaitTurn(long bytes) throws InterruptedException {
        return shared.scheduler().awaitPiece(call, bytes);
    }

    /**
     * The call has done its work, and is about to respond.
     *
     * @param bytes of the response, without those that are read later
     * @param readNanos how long it has read; 0 for a write
     */
    protected void worked(long bytes, long readNanos) {}

    /** Stores the request, for the log of slow calls. */
    public void asks(Object what) {
        request = what;
    }

    /** Observers cannot look the user up afterwards, because the call may invalidate its token. */
    public void madeBy(String name) {
        user = name;
    }

    /** Records when a read began and when it was complete, for the log of slow calls. */
    public void read(long begunNanos, long doneNanos) {
        readableNanos = begunNanos;
        foundNanos = doneNanos;
    }

    /** Records that a write is about to be proposed, for the same purpose. */
    public void proposing() {
        readableNanos = shared.slowCalls().nowNanos();
    }

    /**
     * Call this before a proposal gets the call. If the call ends first, it is charged as a part of
     * the write. A pin would keep it among the open calls until the timeout if a leader loses the
     * proposal, and so keep retries out after the election.
     *
     * @param requestBytes what the call keeps of its request outside of the entry
     */
    public final void proposalBegins(int requestBytes) {
        if (sharesHeap()) {
            proposal = -(CALL_BYTES + call.headers().bytes() + (long) requestBytes);
            if (hasEnded()) {
                chargeProposal();
            }
        }
    }

    private void chargeProposal() {
        long bytes = -proposal;
        if (bytes > 0) {
            shared.memory().addToWrite(bytes);
            if (!PROPOSAL.compareAndSet(this, -bytes, bytes)) {
                shared.memory().releaseWrite(bytes);
            }
        }
    }

    /** Call this when that proposal is applied or has failed, before the call goes on. */
    public final void proposalEnded() {
        long bytes = sharesHeap() ? PROPOSAL.getAndSet(this, 0) : 0;
        if (bytes > 0) {
            shared.memory().releaseWrite(bytes);
        }
    }

    /**
     * Makes sure that the call holds this much memory for its response, until that is sent.
     *
     * @param retry runs once the call has the memory, if it must wait; must not take long
     * @return false if the call waits or was refused. Drop all that was read for it
     */
    public boolean reserve(long bytes, Runnable retry) {
        if (bytes == 0 || responseMemory().tryAcquire(bytes)) {
            return true;
        }
        endTurn(/* isMeasured= */ false);
        long withGrowth = Math.min(bytes + bytes / GROWTH_PARTS, shared.memory().largestBytes());
        responseMemory().await(Math.max(bytes, withGrowth), retry, this::refuse);
        return false;
    }

    /** Like {@link #reserve}, but never waits; see {@link Reservation#tryGrowTo}. */
    public boolean tryReserve(long bytes) {
        return bytes <= 0 || responseMemory().tryGrowTo(bytes);
    }

    /** The same, beyond the budget if necessary; see {@link Reservation#tryOvercommitTo}. */
    public boolean tryOvercommit(long bytes) {
        return bytes <= 0 || responseMemory().tryOvercommitTo(bytes);
    }

    private Reservation responseMemory() {
        Reservation own = responseMemory;
        if (own == null) {
            own = new Reservation(shared.memory(), Use.READS);
            responseMemory = own;
            if (hasEnded()) {
                own.close();
            }
        }
        return own;
    }

    /** Gives back the memory that was only needed to build the response. */
    public void keepOnly(long bytes) {
        Reservation own = responseMemory;
        if (own != null) {
            own.shrinkTo(bytes);
        }
    }

    /** Whether the call came over HTTP, or from another service in this process. */
    public boolean isOfGateway() {
        return unread == null;
    }

    /** Whether the client has so many unread responses that the server should not produce more. */
    public boolean isClientBehind() {
        UnreadResponses others = unread;
        return others != null && others.isFull();
    }

    /**
     * Delays the call, before it reads anything, while its client has too many unread responses.
     *
     * @param rest continues the call later; must not take long
     * @return false if the call may continue at once
     */
    public boolean putOff(Runnable rest) {
        UnreadResponses others = unread;
        isAmongUnread = true;
        // It may have waited for memory before. Other clients need that now.
        keepOnly(0);
        endTurn(/* isMeasured= */ false);
        return others != null && others.putOff(this, rest);
    }

    /**
     * Counts the memory of a response until the client has read it. A long response is counted
     * before it waits for a thread.
     */
    public void countUnread(int bytes) {
        UnreadResponses others = unread;
        if (others != null && bytes >= UnreadResponses.COUNTED_BYTES_MIN) {
            isAmongUnread = true;
            others.add(this, bytes);
            Reservation own = responseMemory;
            if (own != null) {
                own.dependsOn(call);
            }
        }
    }

    /**
     * Stops counting the response's memory. Also called for a long response that arrives after an
     * error has ended the call.
     */
    private void releaseUnread() {
        UnreadResponses others = unread;
        if (others != null && isAmongUnread) {
            others.ended(this);
        }
    }

    @Override
    public final void ended() {
        super.ended();
        chargeProposal();
        if (isSuspended() && isCancelled() && !outlastsCall()) {
            // Nothing goes on with it, and observers should see who gave up.
            waited();
            fail(Status.CANCELLED);
        }
        releaseUnread();
        Reservation own = responseMemory;
        if (own != null) {
            own.close();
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

    /** Sends a response with a header. */
    public void respond(long revision, ResponseBody body) {
        respond(message(revision, body));
    }

    private EncodedResponse message(long revision, ResponseBody body) {
        LocalMember member = shared.member();
        return EncodedResponse.of(
                member.clusterId(), member.memberId(), revision, member.raftTerm(), body);
    }

    public void respond(EncodedResponse response) {
        if (!RESPONDED.compareAndSet(this, false, true)) {
            response.release();
            endTurn(/* isMeasured= */ false);
            releaseUnread();
            return;
        }
        if (responseLimits != null) {
            responseLimits.accept(response.size());
        }
        long readNanos = foundNanos == 0 ? 0 : foundNanos - readableNanos;
        worked(response.isPaced() ? 0 : response.size(), readNanos);
        int size = response.size();
        if (response.isPaced()) {
            // Each of its pieces takes a turn.
            endTurn(/* isMeasured= */ true);
        } else {
            countUnread(size);
        }
        try {
            call.respond(response);
        } finally {
            endTurn(/* isMeasured= */ true);
        }
        // The client decides how long the rest is held. A short response is a part of its call.
        keepOnly(size < UnreadResponses.COUNTED_BYTES_MIN ? 0 : size);
        report(response, Status.OK);
    }

    @Override
    public void refuse(RefusedException reason) {
        fail(ErrorMapping.status(reason));
    }

    /**
     * Ends the call with etcd's error if the response is too large for a message.
     *
     * @param bodyBytes size of the response without its header
     * @return whether it is too large
     */
    public boolean refusesSize(long revision, long bodyBytes) {
        if (bodyBytes <= Integer.MAX_VALUE - EncodedResponse.HEADER_BYTES_MAX) {
            return false;
        }
        long bytes = bodyBytes + message(revision, ResponseBody.EMPTY).size();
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
        fail(CallGuard.status(call, fault, shared.slowCalls().log()));
    }

    @Override
    public void fail(Status status) {
        endTurn(/* isMeasured= */ false);
        if (RESPONDED.compareAndSet(this, false, true)) {
            call.close(status);
            report(null, status);
        }
    }

    private void report(@Nullable EncodedResponse response, Status status) {
        if (isObserved) {
            EndedCall.Result result =
                    response == null ? EndedCall.Result.of(status) : response.asResult();
            shared.observers()
                    .ended(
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
            RefusalLog.refused(
                    request,
                    call.headers(),
                    status,
                    shared.member().memberId(),
                    shared.slowCalls().log());
        }
        shared.slowCalls()
                .responded(
                        call,
                        request,
                        response,
                        status,
                        waitedNanos,
                        startNanos,
                        readableNanos,
                        foundNanos);
    }
}
