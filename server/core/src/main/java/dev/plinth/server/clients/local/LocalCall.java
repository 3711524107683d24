package dev.plinth.server.clients.local;

import com.google.protobuf.ByteString;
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
 * A call to a service from within the process. The JSON gateway, locks and elections make such
 * calls. The service sees an ordinary {@link Call}. The caller supplies an executor, the
 * <em>loop</em>, in place of a connection's event loop. The service's listener runs on the loop.
 * The methods that this class adds to {@code Call} must be called on the loop too.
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
         * Called when {@link LocalCall#wantsRequest} has become true, so that the caller can send
         * its next request.
         */
        default void readyForRequest() {}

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
    private final AtomicInteger wantedRequests = new AtomicInteger();

    // Only the loop uses these fields.
    private final ArrayDeque<Request> requests = new ArrayDeque<>(1);
    private Listener listener = Listener.NONE;
    private @Nullable Future<?> timer;
    private boolean isHalfClosePending;

    /**
     * Whether {@link #deliverEvents} is delivering events to the service or the caller. It is also
     * true until {@link #start} has set the listener.
     */
    private boolean isDelivering = true;

    private boolean isEndReportedToService;
    private boolean isEndReportedToCaller;
    private long takenBytes;

    // Guarded by this object's lock.
    private final ArrayDeque<EncodedResponse> responses = new ArrayDeque<>(1);
    private boolean wantsResponse = true;

    /** How the call has ended; null while it goes on. Written with the lock held. */
    private volatile @Nullable Status finalStatus;

    private volatile boolean isCancelled;
    private volatile boolean isCleanup;

    LocalCall(
            MethodTable.Entry entry,
            Headers headers,
            Client client,
            @Nullable Deadline deadline,
            Executor loop,
            Caller caller) {
        super(entry.descriptor(), headers, client);
        this.entry = entry;
        this.meter = entry.meter().onCallStarted(headers);
        this.deadline = deadline;
        this.loop = loop;
        this.caller = caller;
    }

    /** Marks a write that deletes what another call has left behind. Only before the request. */
    public void markAsCleanup() {
        isCleanup = true;
    }

    public boolean isCleanup() {
        return isCleanup;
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
            isDelivering = false;
        }
    }

    /** Whether the service waits for a request. */
    public boolean wantsRequest() {
        return requests.isEmpty() && wantedRequests.get() > 0;
    }

    /**
     * Asks the scheduler for the call's <em>turn</em> (its permission to run) before a request of
     * this length is read. Returns false if the call must wait; {@code next} then runs after the
     * wait, unless the call has ended.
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
     * A queue may still hold this call after its end, and then <em>pins</em> its memory. This
     * method keeps the memory of an outer call charged until those pins are released. Use it after
     * this call has ended.
     *
     * @param outer the permit of the client's call for which this call was made
     */
    public void passPinsTo(Permit outer) {
        if (listener instanceof RequestReader reader) {
            reader.permit().passPinsTo(outer);
        }
    }

    /** A request that is written only when the service asks for it, straight into its array. */
    private record Request(int length, Writer writer) {}

    private interface Writer {
        void writeTo(byte[] array, int offset) throws IOException;
    }

    public void sendRequest(MessageLite request) {
        int length = request.getSerializedSize();
        send(
                new Request(
                        length,
                        (array, offset) ->
                                request.writeTo(
                                        CodedOutputStream.newInstance(array, offset, length))));
    }

    /** Sends a request that is encoded already. */
    public void sendRequest(ByteString encoded) {
        send(new Request(encoded.size(), encoded::copyTo));
    }

    private void send(Request request) {
        if (request.length() > entry.messageBytesMax()) {
            cancel(tooLarge(request.length(), entry.messageBytesMax()));
        } else if (finalStatus == null) {
            requests.add(request);
            deliverEvents();
        }
    }

    /** Tells the service that no more requests follow. */
    public void halfClose() {
        isHalfClosePending = true;
        deliverEvents();
    }

    /** Asks for one more response. The first one comes without this. */
    public void readResponse() {
        synchronized (this) {
            wantsResponse = true;
        }
        deliverEvents();
        if (isReady()) {
            listener.onReady();
        }
    }

    /** Reports that the caller's own client has read {@code bytes} more bytes of a response. */
    public void addTakenBytes(int bytes) {
        takenBytes += bytes;
    }

    @Override
    public boolean isLocal() {
        return true;
    }

    @Override
    public long sendProgressBytes() {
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
        deliverEvents();
    }

    /**
     * Drops the waiting responses and ends the call with this status. A call that has ended keeps
     * its status, unless it loses responses here. Any thread may call this.
     */
    private void cancel(Status status) {
        List<EncodedResponse> dropped;
        synchronized (this) {
            if (finalStatus == null || !responses.isEmpty()) {
                finalStatus = status;
                isCancelled = true;
            }
            dropped = List.copyOf(responses);
            responses.clear();
        }
        dropped.forEach(EncodedResponse::release);
        runLater(this::deliverEvents);
    }

    /**
     * Delivers all pending events to the service and the caller. If this runs within one of those
     * events, it does nothing, and the outer run delivers them.
     */
    private void deliverEvents() {
        if (isDelivering) {
            return;
        }
        isDelivering = true;
        try {
            while (deliverToService() || deliverToCaller()) {
                // One event may cause the next.
            }
        } catch (RuntimeException | Error fault) {
            cancel(Status.UNKNOWN.withDescription("Application error processing RPC"));
            throw fault;
        } finally {
            isDelivering = false;
        }
    }

    /**
     * Delivers one event to the service: the call's end, a request, or the end of the requests.
     * Returns false if none is due.
     */
    private boolean deliverToService() {
        Status status = finalStatus;
        if (status != null && !isEndReportedToService) {
            isEndReportedToService = true;
            requests.clear();
            if (timer != null) {
                timer.cancel(false);
            }
            meter.onCallEnded(status);
            listener.onEnded();
        } else if (status == null && !requests.isEmpty() && wantedRequests.get() > 0) {
            wantedRequests.decrementAndGet();
            deliverRequest(requests.remove());
        } else if (status == null && requests.isEmpty() && isHalfClosePending) {
            isHalfClosePending = false;
            listener.onHalfClose();
        } else {
            return false;
        }
        return true;
    }

    private void deliverRequest(Request request) {
        int length = request.length();
        byte[] array = listener.allocateArray(length);
        int offset = listener.offsetFor(length);
        try {
            request.writer().writeTo(array, offset);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        meter.onRequestAnnounced();
        meter.onRequestReceived(length);
        listener.onMessage(array, offset, length);
    }

    /** Delivers one response, or the call's end, to the caller. Returns false if neither is due. */
    private boolean deliverToCaller() {
        EncodedResponse next;
        Status status;
        synchronized (this) {
            next = wantsResponse ? responses.poll() : null;
            wantsResponse &= next == null;
            status = responses.isEmpty() && isEndReportedToService ? finalStatus : null;
        }
        if (next != null) {
            caller.response(next);
        } else if (status != null && !isEndReportedToCaller) {
            isEndReportedToCaller = true;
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
        wantedRequests.addAndGet(messages);
        // A method with a single request asks for it at its start, when there is nothing to deliver
        // yet.
        if (!method().getType().clientSendsOneMessage()) {
            runLater(() -> {
                deliverEvents();
                if (wantsRequest()) {
                    caller.readyForRequest();
                }
            });
        }
    }

    @Override
    public void sendMessage(EncodableMessage message) {
        if (queueResponse((EncodedResponse) message)) {
            runLater(this::deliverEvents);
        }
    }

    @Override
    public void respond(EncodableMessage message) {
        if (queueResponse((EncodedResponse) message)) {
            close(Status.OK);
        }
    }

    /**
     * Queues a response for the caller. Returns false if the call has ended, or the response cannot
     * be encoded.
     */
    private boolean queueResponse(EncodedResponse response) {
        EncodedResponse kept;
        try {
            // The response may refer to pages of the store, which are only valid until this method
            // returns.
            kept = response.detached();
        } catch (IOException | RuntimeException fault) {
            cancel(Status.INTERNAL.withDescription("grpc: error while marshaling: " + fault));
            return false;
        }
        synchronized (this) {
            if (finalStatus == null) {
                responses.add(kept);
                meter.onResponseSent(kept.size());
                return true;
            }
        }
        kept.release();
        return false;
    }

    @Override
    public void close(Status status) {
        synchronized (this) {
            finalStatus = finalStatus == null ? status : finalStatus;
        }
        runLater(this::deliverEvents);
    }

    @Override
    public synchronized boolean isReady() {
        return finalStatus == null && wantsResponse && responses.isEmpty();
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
