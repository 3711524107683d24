package dev.plinth.server.clients.call;

import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.encoding.Room;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.rpc.GrpcCall;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.Status;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A call with a single response. Any thread may respond; only the first response counts. */
public final class UnaryCall {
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

    private final ServerCall<?, EncodedResponse> call;
    private final Metadata headers;
    private final LocalMember member;
    private final SlowCalls slowCalls;
    private final long startNanos;
    private final @Nullable Deadline deadline;

    // When a read could begin, and when it was complete; 0 if there was none.
    private volatile long readableNanos;
    private volatile long foundNanos;

    /** Set before the method starts, and perhaps again before it proposes the request. */
    private @Nullable Object request;

    /** Null unless somebody observed calls when this one began. */
    private @Nullable CallObservers observers;

    /** Set only for {@link #observers}, before the call is passed to another thread. */
    private @Nullable String user;

    private volatile boolean responded;

    /** The memory for the response, until the call ends. */
    private final Reservation responseMemory;

    /** The memory for the request; null unless it comes over a socket and there is a budget. */
    private @Nullable Reservation requestMemory;

    private final MemoryBudget memory;

    /**
     * The responses that the client has not read yet, on this call's connection. Null for calls of
     * the gateway, which takes one response at a time.
     */
    private final @Nullable UnreadResponses untaken;

    /** Whether to tell {@link #untaken} when the call ends. Set before the call uses it. */
    private volatile boolean isCounted;

    /** The bytes that {@link #untaken} counts for this response; guarded by its lock. */
    long untakenBytes;

    /** Only a long response has one. */
    private volatile @Nullable Room room;

    public UnaryCall(
            ServerCall<?, EncodedResponse> call,
            Metadata headers,
            LocalMember member,
            SlowCalls slowCalls,
            MemoryBudget memory) {
        this.memory = memory;
        this.responseMemory = new Reservation(memory, Use.READS);
        this.untaken = call.getAttributes().get(UnreadResponses.KEY);
        this.call = call;
        this.headers = headers;
        this.member = member;
        this.slowCalls = slowCalls;
        this.startNanos = slowCalls.nowNanos();
        this.deadline = GrpcCall.deadlineOf(call);
    }

    /** Stores the request, for the log of slow calls. */
    public void asks(Object what) {
        request = what;
    }

    /** Reports the call's result to these observers. Call this before the method starts. */
    void observedBy(CallObservers all) {
        observers = all;
    }

    boolean isObserved() {
        return observers != null;
    }

    void madeBy(String name) {
        user = name;
    }

    /** Records when a read began and when it was complete, for the log of slow calls. */
    public void read(long begunNanos, long doneNanos) {
        readableNanos = begunNanos;
        foundNanos = doneNanos;
    }

    Metadata headers() {
        return headers;
    }

    /**
     * Waits until the receiver has accepted most of the response so far. For the thread that writes
     * it.
     *
     * @return false if the receiver has disconnected
     */
    public boolean awaitRoom() throws InterruptedException {
        Room own = room;
        if (own == null) {
            own = new Room(call::isReady, call::isCancelled);
            room = own;
        }
        return own.awaitRoom();
    }

    /**
     * Makes sure that the call holds this much memory for its response, until that is sent.
     *
     * @param retry runs once the call has the memory, if it must wait; must not take long
     * @return false if the call waits or was refused. Drop all that was read for it
     */
    public boolean reserve(long bytes, Runnable retry) {
        if (responseMemory.tryHold(bytes)) {
            return true;
        }
        long withGrowth = Math.min(bytes + bytes / GROWTH_PARTS, memory.largestBytes());
        responseMemory.await(Math.max(bytes, withGrowth), retry, this::refuse);
        return false;
    }

    /** Gives back the memory that was only needed to build the response. */
    public void keepOnly(long bytes) {
        responseMemory.shrinkTo(bytes);
    }

    void arrivesIn(@Nullable Reservation reserved) {
        requestMemory = reserved;
    }

    /** Call this when the request is charged as a log entry. */
    public void proposed() {
        Reservation reserved = requestMemory;
        if (reserved != null) {
            reserved.close();
        }
    }

    /** Whether the call came over HTTP, or from another service in this process. */
    public boolean isOfGateway() {
        return untaken == null;
    }

    /** Whether the client has so many unread responses that the server should not produce more. */
    public boolean isClientBehind() {
        UnreadResponses others = untaken;
        return others != null && others.isFull();
    }

    /**
     * Delays the call, before it reads anything, while its client has too many unread responses.
     *
     * @param rest continues the call later; must not take long
     * @return false if the call may continue at once
     */
    public boolean putOff(Runnable rest) {
        UnreadResponses others = untaken;
        isCounted = true;
        // It may have waited for memory before. Other clients need that now.
        responseMemory.shrinkTo(0);
        return others != null && others.putOff(this, rest);
    }

    /**
     * Counts the memory of a response until the client has read it. A long response is counted
     * before it waits for a thread.
     */
    public void holds(int bytes) {
        UnreadResponses others = untaken;
        if (others != null && bytes >= UnreadResponses.COUNTED_BYTES_MIN) {
            isCounted = true;
            others.add(this, bytes);
        }
    }

    /**
     * Stops counting the response's memory. Also called for a long response that arrives after an
     * error has ended the call.
     */
    private void letGo() {
        UnreadResponses others = untaken;
        if (others != null && isCounted) {
            others.ended(this);
        }
    }

    /** Call this when the response was sent or no one is waiting for it any more. */
    public void ended() {
        letGo();
        responseMemory.close();
        signal();
    }

    /** Call this when the receiver may accept more data or has disconnected. */
    void signal() {
        Room own = room;
        if (own != null) {
            own.signal();
        }
    }

    /** Whether there has been a response or an error. */
    boolean hasResponse() {
        return responded;
    }

    public boolean isCancelled() {
        return call.isCancelled();
    }

    /**
     * Whether the caller is still waiting. This checks the deadline directly, because after the
     * process was frozen, the deadline's timer may not have run yet.
     */
    public boolean isAwaited() {
        return !responded && !call.isCancelled() && (deadline == null || !deadline.isExpired());
    }

    /** The time until the caller's deadline; {@link Long#MAX_VALUE} if there is none. */
    public long nanosLeft() {
        return deadline == null ? Long.MAX_VALUE : deadline.timeRemaining(TimeUnit.NANOSECONDS);
    }

    /** Sends a response with a header. */
    public void respond(long revision, ResponseBody body) {
        respond(message(revision, body));
    }

    private EncodedResponse message(long revision, ResponseBody body) {
        return EncodedResponse.of(
                member.clusterId(), member.memberId(), revision, member.raftTerm(), body);
    }

    public void respond(EncodedResponse response) {
        if (!RESPONDED.compareAndSet(this, false, true)) {
            response.release();
            letGo();
            return;
        }
        if (!response.isPaced()) {
            holds(response.size());
        }
        call.sendHeaders(new Metadata());
        call.sendMessage(response);
        call.close(Status.OK, new Metadata());
        report(response, Status.OK);
        if (call.isCancelled()) {
            // A closed transport does not read the response.
            response.release();
        }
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

    /** Logs an internal error, and ends the call with it. */
    public void failUnexpectedly(Throwable fault) {
        fail(CallGuard.unexpected(call, fault, slowCalls.log()));
    }

    public void fail(Status status) {
        if (RESPONDED.compareAndSet(this, false, true)) {
            call.close(status, new Metadata());
            report(null, status);
        }
    }

    private void report(@Nullable EncodedResponse response, Status status) {
        if (observers != null) {
            EndedCall.Result result =
                    response == null ? EndedCall.Result.of(status) : response.asResult();
            observers.ended(new EndedCall(call, headers, user, request, startNanos, result));
        }
        if (!status.isOk()) {
            RefusalLog.refused(request, headers, status, member.memberId(), slowCalls.log());
        }
        slowCalls.responded(
                call,
                request,
                response,
                status,
                new CallTimes(startNanos, readableNanos, foundNanos));
    }
}
