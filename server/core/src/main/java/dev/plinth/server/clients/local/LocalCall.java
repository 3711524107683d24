package dev.plinth.server.clients.local;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.Permit;
import dev.plinth.server.clients.call.RequestReader;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.EncodableMessage;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import io.grpc.Deadline;
import io.grpc.Status;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A call to a service from within the process, as the JSON gateway, locks and elections make them.
 * The service sees an ordinary {@link Call}. The caller supplies an executor that takes the place
 * of a connection's event loop. That loop runs the service's listener, and only it may use the
 * methods that this class adds to {@code Call}.
 */
public final class LocalCall extends Call {
    /** Receives the responses, on the call's loop. */
    public interface Caller {
        /**
         * Takes over a response, and must release it. The next response comes only after a call of
         * {@link LocalCall#readResponse}.
         */
        void response(EncodedResponse response);

        /** Reports that the call is over. Called once, after the last response. */
        void closed(Status status);

        /**
         * Called when {@link LocalCall#takesRequest} has become true, so that the caller can send
         * its next request.
         */
        default void readOn() {}

        /**
         * Called when the call is about to end because its responses are not being read. The caller
         * should drop the responses that it holds.
         */
        default void evicted(Status status) {}
    }

    private final MethodTable.Entry entry;
    private final Meter meter;
    private final @Nullable Deadline deadline;
    private final Executor loop;
    private final Caller caller;

    /** How many more requests the service has asked for. */
    private final AtomicInteger wanted = new AtomicInteger();

    // Only the loop uses these fields.
    private final ArrayDeque<MessageLite> requests = new ArrayDeque<>(1);
    private Listener listener = Listener.NONE;
    private @Nullable Future<?> timer;
    private boolean isHalfClosePending;

    /**
     * Whether {@link #pass} is delivering events to the service or the caller. It is also true
     * until {@link #start} has set the listener.
     */
    private boolean isPassing = true;

    private boolean hasServiceEnded;
    private boolean hasCallerEnded;
    private long takenBytes;

    // Guarded by this object's lock.
    private final ArrayDeque<EncodedResponse> responses = new ArrayDeque<>(1);
    private boolean wantsResponse = true;

    /** How the call has ended; null while it goes on. Written with the lock held. */
    private volatile @Nullable Status end;

    private volatile boolean isCancelled;

    LocalCall(
            MethodTable.Entry entry,
            Headers headers,
            Client client,
            @Nullable Deadline deadline,
            Executor loop,
            Caller caller) {
        super(entry.descriptor(), headers, client);
        this.entry = entry;
        this.meter = entry.meter().started(headers);
        this.deadline = deadline;
        this.loop = loop;
        this.caller = caller;
    }

    void start(ScheduledExecutorService timers) {
        try {
            listener = entry.handler().start(this);
            if (deadline != null) {
                Status late = Status.DEADLINE_EXCEEDED.withDescription("context deadline exceeded");
                timer = deadline.runOnExpiration(() -> cancel(late), timers);
            }
        } catch (RejectedExecutionException _) {
            cancel(Status.UNAVAILABLE.withDescription("the server is stopping"));
        } finally {
            isPassing = false;
        }
    }

    /** Whether the service waits for a request. */
    public boolean takesRequest() {
        return requests.isEmpty() && wanted.get() > 0;
    }

    /**
     * Asks the scheduler for the call's turn before a request of this length is read. Returns false
     * if the call must wait; {@code next} then runs after the wait, unless the call has ended.
     */
    public boolean takeEarlyTurnOrWait(int length, Runnable next) {
        return !(listener instanceof RequestReader reader)
                || reader.takeEarlyTurnOrWait(length, next);
    }

    /**
     * Gives the turn from {@link #takeEarlyTurnOrWait} back before the request is sent. The call
     * then takes another one.
     */
    public void giveUpTurn() {
        if (listener instanceof RequestReader reader) {
            reader.permit().giveUpTurn();
        }
    }

    /**
     * Keeps the memory of an outer call charged for as long as a queue still holds this call. Use
     * it after this call has ended.
     *
     * @param outer the permit of the client's call for which this call was made
     */
    public void passPinsTo(Permit outer) {
        if (listener instanceof RequestReader reader) {
            reader.permit().passPinsTo(outer);
        }
    }

    public void sendRequest(MessageLite request) {
        if (request.getSerializedSize() > entry.messageBytesMax()) {
            cancel(tooLarge(request.getSerializedSize(), entry.messageBytesMax()));
        } else if (end == null) {
            requests.add(request);
            pass();
        }
    }

    /** Tells the service that no more requests follow. */
    public void halfClose() {
        isHalfClosePending = true;
        pass();
    }

    /** Asks for one more response. The first one comes without this. */
    public void readResponse() {
        synchronized (this) {
            wantsResponse = true;
        }
        pass();
        if (isReady()) {
            listener.ready();
        }
    }

    /** Reports that the caller's own client has read {@code bytes} more bytes of a response. */
    public void took(int bytes) {
        takenBytes += bytes;
    }

    @Override
    public long takenBytes() {
        return takenBytes;
    }

    @Override
    public void evict(Status status) {
        cancel(status);
        caller.evicted(status);
    }

    /** Ends the call at once, and drops the responses that wait. */
    public void cancel() {
        cancel(Status.CANCELLED);
        pass();
    }

    /**
     * Drops the waiting responses and ends the call with this status. A call that has ended keeps
     * its status, unless it loses responses here. Any thread may call this.
     */
    private void cancel(Status status) {
        List<EncodedResponse> dropped;
        synchronized (this) {
            if (end == null || !responses.isEmpty()) {
                end = status;
                isCancelled = true;
            }
            dropped = List.copyOf(responses);
            responses.clear();
        }
        dropped.forEach(EncodedResponse::release);
        later(this::pass);
    }

    /**
     * Delivers all pending events to the service and the caller. If this runs within one of those
     * events, it does nothing, and the outer run delivers them.
     */
    private void pass() {
        if (isPassing) {
            return;
        }
        isPassing = true;
        try {
            while (passToService() || passToCaller()) {
                // One event may cause the next.
            }
        } catch (RuntimeException | Error fault) {
            cancel(Status.UNKNOWN.withDescription("Application error processing RPC"));
            throw fault;
        } finally {
            isPassing = false;
        }
    }

    /**
     * Delivers one event to the service: the call's end, a request, or the end of the requests.
     * Returns false if none is due.
     */
    private boolean passToService() {
        Status status = end;
        if (status != null && !hasServiceEnded) {
            hasServiceEnded = true;
            requests.clear();
            if (timer != null) {
                timer.cancel(false);
            }
            meter.ended(status);
            listener.ended();
        } else if (status == null && !requests.isEmpty() && wanted.get() > 0) {
            wanted.decrementAndGet();
            passRequest(requests.remove());
        } else if (status == null && requests.isEmpty() && isHalfClosePending) {
            isHalfClosePending = false;
            listener.halfClosed();
        } else {
            return false;
        }
        return true;
    }

    private void passRequest(MessageLite request) {
        int length = request.getSerializedSize();
        byte[] array = listener.arrayFor(length);
        int offset = listener.offsetFor(length);
        try {
            request.writeTo(CodedOutputStream.newInstance(array, offset, length));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        meter.announced();
        meter.received(length);
        listener.message(array, offset, length);
    }

    /** Delivers one response, or the call's end, to the caller. Returns false if neither is due. */
    private boolean passToCaller() {
        EncodedResponse next;
        Status status;
        synchronized (this) {
            next = wantsResponse ? responses.poll() : null;
            wantsResponse &= next == null;
            status = responses.isEmpty() && hasServiceEnded ? end : null;
        }
        if (next != null) {
            caller.response(next);
        } else if (status != null && !hasCallerEnded) {
            hasCallerEnded = true;
            caller.closed(status);
        } else {
            return false;
        }
        return true;
    }

    @Override
    public Executor loop() {
        return loop;
    }

    @Override
    public void request(int messages) {
        wanted.addAndGet(messages);
        // A method with a single request asks for it at its start, when there is nothing to deliver
        // yet.
        if (!method().getType().clientSendsOneMessage()) {
            later(() -> {
                pass();
                if (takesRequest()) {
                    caller.readOn();
                }
            });
        }
    }

    @Override
    public void sendMessage(EncodableMessage message) {
        if (add((EncodedResponse) message)) {
            later(this::pass);
        }
    }

    @Override
    public void respond(EncodableMessage message) {
        if (add((EncodedResponse) message)) {
            close(Status.OK);
        }
    }

    /**
     * Queues a response for the caller. Returns false if the call has ended, or the response cannot
     * be encoded.
     */
    private boolean add(EncodedResponse response) {
        EncodedResponse kept;
        try {
            // The response may refer to pages of the store, which are only valid during this call.
            kept = response.kept();
        } catch (IOException | RuntimeException fault) {
            cancel(Status.INTERNAL.withDescription("grpc: error while marshaling: " + fault));
            return false;
        }
        synchronized (this) {
            if (end == null) {
                responses.add(kept);
                meter.sent(kept.size());
                return true;
            }
        }
        kept.release();
        return false;
    }

    @Override
    public void close(Status status) {
        synchronized (this) {
            end = end == null ? status : end;
        }
        later(this::pass);
    }

    @Override
    public synchronized boolean isReady() {
        return end == null && wantsResponse && responses.isEmpty();
    }

    @Override
    public boolean isCancelled() {
        return isCancelled;
    }

    @Override
    public long nanosLeft() {
        return deadline == null ? Long.MAX_VALUE : deadline.timeRemaining(TimeUnit.NANOSECONDS);
    }
}
