package dev.plinth.server.clients.call;

import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.Executor;

/**
 * Decodes the request of a unary call, makes the checks of the {@link CallGuard}, and starts the
 * method.
 *
 * @param executor runs the method, which may block
 */
public record UnaryHandler<Q>(
        UnaryCall.Shared shared,
        CallGuard guard,
        boolean allowedOnLearner,
        Executor executor,
        RequestDecoder<Q> decoder,
        Method<Q> method)
        implements Call.Handler {
    /** Starts a method. It may respond immediately or later. */
    public interface Method<Q> {
        void start(Q request, UnaryCall call) throws RefusedException;
    }

    @Override
    public Call.Listener start(Call newCall) {
        return new UnaryCall(newCall, shared, executor) {
            @Override
            protected void run() throws RefusedException {
                Q request = reader().takeDecoded(decoder);
                recordRequest(request);
                guard.check(allowedOnLearner, newCall.headers());
                method.start(request, this);
            }
        }.reader();
    }
}
