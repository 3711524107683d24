package dev.plinth.client.engine;

import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A shortcut around grpc-java: it makes unary calls directly, in the caller's thread and one at a
 * time. This is for programs that would spend longer on starting grpc-java than on their calls.
 * {@link RpcClient} still logs in and decides about retries.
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
     * @return null to leave this call and all later ones to gRPC. For a call that is not
     *     repeatable, null guarantees that no server has carried it out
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
