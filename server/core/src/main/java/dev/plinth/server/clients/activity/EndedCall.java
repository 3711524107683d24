package dev.plinth.server.clients.activity;

import com.google.protobuf.MessageLite;
import dev.plinth.server.rpc.Call;
import io.grpc.Status;
import org.jspecify.annotations.Nullable;

/**
 * Describes a finished call to the {@link CallObserver}s. On a stream, each request to watch or to
 * renew a lease counts as a call. Creating this record is cheap, because the request is decoded
 * only if an observer asks for it.
 *
 * @param call the call, or its stream
 * @param origin the client's address and certificate
 * @param user the user's name; null if the call ended before its user was identified
 * @param rawRequest the request, as a message or as a {@link LazilyDecodedRequest}, which is
 *     decoded on demand; null if no valid request has arrived
 * @param startNanos when the call arrived, in monotonic time
 * @param waitedNanos how long it waited for the scheduler; 0 if it was never held back
 * @param result how it ended
 */
public record EndedCall(
        Call call,
        Origin origin,
        @Nullable String user,
        @Nullable Object rawRequest,
        long startNanos,
        long waitedNanos,
        Result result) {
    /** Describes a call that was never held back. */
    public EndedCall(
            Call call,
            Origin origin,
            @Nullable String user,
            @Nullable Object rawRequest,
            long startNanos,
            Result result) {
        this(call, origin, user, rawRequest, startNanos, /* waitedNanos= */ 0, result);
    }

    /**
     * How a call ended.
     *
     * @param revision the revision in the response; 0 if there is none
     * @param bytes size of all its responses
     * @param response the response without its header, if it exists as a message
     */
    public record Result(Status status, long revision, long bytes, @Nullable MessageLite response) {
        /** A result without a response. */
        public static Result of(Status status) {
            return new Result(status, /* revision= */ 0, /* bytes= */ 0, /* response= */ null);
        }
    }

    /** The method with its service, such as {@code etcdserverpb.KV/Put}. */
    public String method() {
        return call.method().getFullMethodName();
    }

    /**
     * The request, including its values and secrets such as passwords; null if no valid one has
     * arrived.
     */
    public @Nullable MessageLite request() {
        return rawRequest instanceof LazilyDecodedRequest kept
                ? kept.message()
                : (MessageLite) rawRequest;
    }

    public int requestBytes() {
        if (rawRequest instanceof LazilyDecodedRequest kept) {
            return kept.bytes();
        }
        return rawRequest == null ? 0 : ((MessageLite) rawRequest).getSerializedSize();
    }
}
