package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.observability.Log;
import dev.plinth.server.rpc.Call;
import io.grpc.Status;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Decodes the single request of a call, and starts a method without the checks, scheduling and
 * reporting of a {@link UnaryCall}. It serves locks and elections, which make further calls for
 * their client, gRPC's health service, and server streams, whose {@link ServerStreamHandler} checks
 * and reports them itself.
 *
 * @param executor runs the method; null for the call's event loop
 */
public record SimpleHandler<Q>(
        MemoryBudget memory,
        Log log,
        @Nullable Executor executor,
        RequestDecoder<Q> decoder,
        Method<Q> method)
        implements Call.Handler {
    /** Starts a method. It may respond immediately or later. */
    public interface Method<Q> {
        void start(Q request, SingleRequest call);
    }

    @Override
    public Call.Listener start(Call begun) {
        return new SingleRequest(
                begun,
                memory,
                executor,
                new SingleRequest.Method() {
                    @Override
                    public void start(SingleRequest request) {
                        try {
                            method.start(request.take(decoder), request);
                        } catch (RuntimeException | Error fault) {
                            fail(CallGuard.status(begun, fault, log));
                        }
                    }

                    @Override
                    public void fail(Status status) {
                        begun.close(status);
                    }
                });
    }
}
