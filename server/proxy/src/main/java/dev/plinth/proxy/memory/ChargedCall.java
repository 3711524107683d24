package dev.plinth.proxy.memory;

import static java.util.Objects.requireNonNull;

import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.state.apply.RequestValidator;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A call with one request to a member, whose responses are charged. If the first response of a read
 * does not fit, the call waits for memory and sends the request again; its listener does not notice
 * that. If the client's call ends during the wait, the listener hears nothing more.
 *
 * <p>A member fills the flow-control window of a stream that is not read. A stream that is a read
 * therefore gets the memory for its window like that for its first response, and keeps it. Other
 * streams may stay silent for days, so they hold that memory only while their client is behind.
 */
final class ChargedCall<Q, A> extends ClientCall<Q, A> {
    /** The methods that change nothing, and whose responses can be long. */
    private static final Set<String> READS =
            Set.of(
                    "Range",
                    "RangeStream",
                    "LeaseTimeToLive",
                    "LeaseLeases",
                    "MemberList",
                    "Snapshot",
                    "UserGet",
                    "UserList",
                    "RoleGet",
                    "RoleList",
                    "Leader");

    private final Context context = Context.current();
    private final Channel cluster;
    private final MethodDescriptor<Q, A> method;
    private final CallOptions options;
    private final ResponseCharge charge;
    private final int bytesPerItem;
    private final int windowBytes;

    /** The memory for the flow-control window; null unless the responses are a stream. */
    private final @Nullable ResponseCharge window;

    private final Metadata headers = new Metadata();

    /** The messages that the listener has asked for and not got yet. */
    private final AtomicInteger requestedMessages = new AtomicInteger();

    private final Attempt first;
    private volatile Attempt latest;
    private volatile @Nullable Listener<A> listener;

    /** The request, if it may be sent again. */
    private volatile @Nullable Q read;

    /** What the latest complete message has taken. */
    private volatile long messageBytes;

    private volatile boolean hasHeaders;
    private volatile boolean hasResponse;
    private volatile boolean isCancelled;

    /** Whether the latest attempt has ended because there was no memory for its window. */
    private volatile boolean lacksWindow;

    ChargedCall(
            Channel cluster,
            MethodDescriptor<Q, A> method,
            CallOptions options,
            ResponseCharge charge,
            StreamWindows windows,
            int bytesPerItem) {
        this.windowBytes = windows.windowBytes();
        this.window =
                method.getType().serverSendsOneMessage() ? null : charge.alsoIn(windows.memory());
        this.cluster = cluster;
        this.method = method;
        this.options = options;
        this.charge = charge;
        this.bytesPerItem = bytesPerItem;
        this.first = new Attempt();
        this.latest = first;
    }

    @Override
    public void start(Listener<A> newListener, Metadata newHeaders) {
        listener = newListener;
        headers.merge(newHeaders);
        first.start();
    }

    @Override
    public void request(int messages) {
        requestedMessages.addAndGet(messages);
        if (hasResponse && window != null) {
            // A relay asks for a further response when the client has taken the last one.
            if (read != null) {
                charge.awaitNextMessage(messageBytes, () -> latest.call.request(messages));
                return;
            }
            // The next message may take for ever, so it gets no memory in advance.
            charge.release();
            window.release();
        }
        latest.call.request(messages);
    }

    @Override
    public void sendMessage(Q request) {
        if (request instanceof TxnRequest txn
                ? RequestValidator.isReadOnly(txn)
                : READS.contains(String.valueOf(method.getBareMethodName()))) {
            read = request;
        }
        first.call.sendMessage(request);
    }

    @Override
    public void halfClose() {
        first.call.halfClose();
    }

    @Override
    public boolean isReady() {
        return latest.call.isReady();
    }

    @Override
    public void cancel(@Nullable String message, @Nullable Throwable cause) {
        isCancelled = true;
        latest.call.cancel(message, cause);
    }

    private boolean isRepeatable() {
        return read != null && !hasResponse;
    }

    private boolean admit(long bytes, boolean isComplete) {
        if (window != null && isRepeatable() && !window.tryAcquire(windowBytes)) {
            lacksWindow = true;
            return false;
        }
        boolean fits = isRepeatable() ? charge.tryAcquire(bytes) : charge.holdOrRefuse(bytes);
        if (fits && isComplete) {
            messageBytes = bytes;
            charge.shrinkTo(bytes);
        }
        return fits;
    }

    private void holdWindowWhilePaused(ResponseCharge paused) {
        // The listener may have asked for more meanwhile, on another thread.
        if (paused.holdOrRefuse(windowBytes) && requestedMessages.get() > 0) {
            paused.release();
        }
    }

    private void sendAgain() {
        if (isCancelled) {
            return;
        }
        lacksWindow = false;
        Attempt attempt = new Attempt();
        latest = attempt;
        attempt.start();
        attempt.call.request(requestedMessages.get());
        attempt.call.sendMessage(requireNonNull(read));
        attempt.call.halfClose();
    }

    /** One sending of the request. */
    private final class Attempt extends Listener<A> {
        private final ArrivalMeter meter =
                new ArrivalMeter(context, bytesPerItem, ChargedCall.this::admit);
        private final ClientCall<Q, A> call = meter.newCall(cluster, method, options);

        void start() {
            // A call adds to the headers that it gets.
            Metadata copy = new Metadata();
            copy.merge(headers);
            call.start(this, copy);
        }

        @Override
        public void onHeaders(Metadata responseHeaders) {
            if (!hasHeaders) {
                hasHeaders = true;
                requireNonNull(listener).onHeaders(responseHeaders);
            }
        }

        @Override
        public void onMessage(A response) {
            hasResponse = true;
            requireNonNull(listener).onMessage(response);
            if (requestedMessages.decrementAndGet() == 0 && window != null && read == null) {
                holdWindowWhilePaused(window);
            }
        }

        @Override
        public void onReady() {
            requireNonNull(listener).onReady();
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            if (lacksWindow && !isCancelled) {
                requireNonNull(window).await(windowBytes, ChargedCall.this::sendAgain);
            } else if (meter.refusedBytes() > 0 && isRepeatable() && !isCancelled) {
                charge.awaitRepetition(meter.refusedBytes(), ChargedCall.this::sendAgain);
            } else {
                requireNonNull(listener).onClose(status, trailers);
            }
        }
    }
}
