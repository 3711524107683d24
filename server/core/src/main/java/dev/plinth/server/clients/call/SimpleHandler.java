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
 * reporting of a {@link UnaryCall}. It serves:
 *
 * <ul>
 *   <li>the calls of locks and elections, which make further calls for their client
 *   <li>the calls of gRPC's health service
 *   <li>server streams, because {@link ServerStreamHandler} does their checks and reporting
 * </ul>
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
        void start(Q request, SingleRequest received);
    }

    @Override
    public Call.Listener start(Call call) {
        return new SingleRequest(
                call,
                memory,
                executor,
                new SingleRequest.Method() {
                    @Override
                    public void start(SingleRequest request) {
                        try {
                            method.start(request.takeDecoded(decoder), request);
                        } catch (RuntimeException | Error fault) {
                            fail(CallGuard.statusOfFailure(call, fault, log));
                        }
                    }

                    @Override
                    public void fail(Status status) {
                        call.close(status);
                    }
                });
    }
}
