package dev.plinth.server.clients.call;

import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;

/** Runs a server-streaming method, on a thread that may block. */
public record ServerStreamHandler<Q>(
        CallGuard guard,
        boolean allowedOnLearner,
        Callers callers,
        Measurements measurements,
        Method<Q> method)
        implements SimpleHandler.Method<Q> {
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

    @Override
    public void start(Q request, SingleRequest received) {
        Call call = received.call();
        StreamSender sender = new StreamSender(received);
        long startNanos = measurements.clock().monotonicNanos();
        Status status = serve(received, request, sender);
        call.close(status);
        if (measurements.observers().isActive()) {
            Status seen = status.isOk() && call.isCancelled() ? Status.CANCELLED : status;
            EndedCall.Result result = new EndedCall.Result(seen, 0, sender.sentBytes(), null);
            measurements
                    .observers()
                    .ended(
                            new EndedCall(
                                    call,
                                    Client.of(call).origin(),
                                    null,
                                    request,
                                    startNanos,
                                    result));
        }
    }

    private Status serve(SingleRequest received, Q request, StreamSender sender) {
        Call call = received.call();
        try {
            guard.check(allowedOnLearner, call.headers());
            call.sendHeaders();
            method.prepare(request);
            method.run(request, callers.await(received.permit()), sender);
            return Status.OK;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return EtcdError.STOPPED.status();
        } catch (RefusedException | RuntimeException | Error e) {
            return CallGuard.status(call, e, measurements.log());
        }
    }
}
