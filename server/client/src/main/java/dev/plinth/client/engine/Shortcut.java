package dev.plinth.client.engine;

import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Makes unary calls in the caller's thread, one at a time, for programs that would spend longer on
 * starting gRPC than on their calls. {@link RpcClient} still logs in and decides about retries.
 */
public interface Shortcut extends AutoCloseable {
    /**
     * The end of a call.
     *
     * @param response null if none has arrived
     * @param wasSent whether a server may have seen the call
     */
    record Outcome<A>(Status status, @Nullable A response, boolean wasSent) {}

    /**
     * Makes a call and waits for its end.
     *
     * @param isRepeatable whether the call does no harm if it runs twice
     * @param deadline null for no time limit
     * @return null to leave this call and all later ones to gRPC. A call that is not repeatable has
     *     then certainly not been carried out
     */
    <Q, A> @Nullable Outcome<A> call(
            MethodDescriptor<Q, A> method,
            Q request,
            Map<String, String> headers,
            boolean isRepeatable,
            @Nullable Deadline deadline);

    @Override
    void close();
}
