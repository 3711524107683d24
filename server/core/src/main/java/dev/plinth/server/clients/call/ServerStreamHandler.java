package dev.plinth.server.clients.call;

import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;

/**
 * Runs a server-streaming method, on a thread that may block. It makes the checks of the {@link
 * CallGuard} and identifies the caller before the method runs, and reports the call to the
 * observers afterwards.
 */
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
         * Runs before the caller is identified. A method overrides this to validate the request,
         * and to wait until the member has applied the entries that its response and the
         * permissions depend on.
         */
        default void prepare(Q request) throws RefusedException, InterruptedException {}

        void run(Q request, Caller caller, StreamSender sender)
                throws RefusedException, InterruptedException;
    }

    @Override
    public void start(Q request, SingleRequest receivedRequest) {
        Call call = receivedRequest.call();
        StreamSender sender = new StreamSender(receivedRequest);
        long startNanos = measurements.clock().monotonicNanos();
        Status status = serve(receivedRequest, request, sender);
        call.close(status);
        if (measurements.observers().isActive()) {
            Status reported = status.isOk() && call.isCancelled() ? Status.CANCELLED : status;
            EndedCall.Result result =
                    new EndedCall.Result(
                            reported, /* revision= */ 0, sender.sentBytes(), /* response= */ null);
            measurements
                    .observers()
                    .reportCall(
                            new EndedCall(
                                    call,
                                    Client.of(call).origin(),
                                    /* user= */ null,
                                    request,
                                    startNanos,
                                    result));
        }
    }

    private Status serve(SingleRequest receivedRequest, Q request, StreamSender sender) {
        Call call = receivedRequest.call();
        try {
            guard.check(allowedOnLearner, call.headers());
            call.sendHeaders();
            method.prepare(request);
            method.run(request, callers.await(receivedRequest.permit()), sender);
            return Status.OK;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return EtcdError.STOPPED.status();
        } catch (RefusedException | RuntimeException | Error e) {
            return CallGuard.statusOfFailure(call, e, measurements.log());
        }
    }
}
