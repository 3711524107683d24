package dev.plinth.server.clients.call;

import dev.plinth.mvcc.error.MvccException;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.encoding.ReceivedMessage;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.apply.MvccRefusals;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.Status;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Receives the request of a server-streaming call and runs its method on a thread that may block.
 */
public final class ServerStreamHandler<Q>
        implements ServerCallHandler<ReceivedMessage<Q>, EncodedResponse> {
    /** Produces the whole stream. */
    public interface Method<Q> {
        /**
         * Waits, if necessary, until this member knows what the response and the permissions depend
         * on.
         */
        default void prepare(Q request) throws RefusedException, InterruptedException {}

        void run(Q request, Caller caller, StreamSender sender)
                throws RefusedException, InterruptedException;
    }

    private final CallGuard guard;
    private final boolean allowedOnLearner;
    private final Callers callers;
    private final Executor background;
    private final Measurements measurements;
    private final Method<Q> method;

    public ServerStreamHandler(
            CallGuard guard,
            boolean allowedOnLearner,
            Callers callers,
            Executor background,
            Measurements measurements,
            Method<Q> method) {
        this.measurements = measurements;
        this.callers = callers;
        this.guard = guard;
        this.allowedOnLearner = allowedOnLearner;
        this.background = background;
        this.method = method;
    }

    @Override
    public ServerCall.Listener<ReceivedMessage<Q>> startCall(
            ServerCall<ReceivedMessage<Q>, EncodedResponse> call, Metadata headers) {
        // Request two messages, to notice a client that violates the protocol by sending a second
        // one.
        call.request(2);
        StreamSender sender = new StreamSender(call);
        return new ServerCall.Listener<>() {
            private @Nullable ReceivedMessage<Q> request;
            private boolean isOneTooMany;

            @Override
            public void onMessage(ReceivedMessage<Q> message) {
                isOneTooMany = request != null;
                request = message;
            }

            @Override
            public void onHalfClose() {
                ReceivedMessage<Q> received = request;
                if (isOneTooMany) {
                    sender.close(Status.INTERNAL.withDescription("Too many requests"));
                    return;
                }
                if (received == null) {
                    sender.close(Status.INTERNAL.withDescription("Half-closed without a request"));
                    return;
                }
                Q decoded = received.request();
                if (decoded == null) {
                    sender.close(received.status());
                    return;
                }
                background.execute(() -> run(call, headers, decoded, sender));
            }

            @Override
            public void onReady() {
                sender.signal();
            }

            @Override
            public void onCancel() {
                sender.signal();
            }
        };
    }

    private void run(
            ServerCall<ReceivedMessage<Q>, EncodedResponse> call,
            Metadata headers,
            Q request,
            StreamSender sender) {
        long startNanos = measurements.clock().monotonicNanos();
        Status status = serve(call, headers, request, sender);
        sender.close(status);
        if (measurements.observers().isActive()) {
            Status seen = status.isOk() && call.isCancelled() ? Status.CANCELLED : status;
            EndedCall.Result result = new EndedCall.Result(seen, 0, sender.sentBytes(), null);
            measurements
                    .observers()
                    .ended(new EndedCall(call, headers, null, request, startNanos, result));
        }
    }

    private Status serve(
            ServerCall<ReceivedMessage<Q>, EncodedResponse> call,
            Metadata headers,
            Q request,
            StreamSender sender) {
        try {
            guard.check(allowedOnLearner, headers);
            call.sendHeaders(new Metadata());
            method.prepare(request);
            method.run(request, callers.await(headers), sender);
            return Status.OK;
        } catch (RefusedException refused) {
            return ErrorMapping.status(refused);
        } catch (MvccException refused) {
            return ErrorMapping.status(MvccRefusals.refusal(refused));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return EtcdError.STOPPED.status();
        } catch (RuntimeException | Error e) {
            return CallGuard.unexpected(call, e, measurements.log());
        }
    }
}
