package dev.plinth.server.clients.encoding;

import dev.plinth.walio.io.Check;
import io.grpc.Status;
import org.jspecify.annotations.Nullable;

/**
 * A received message: either decoded, or the status to return. Decoding does not throw an
 * exception, because gRPC would then return a different status and log a stack trace.
 */
public final class ReceivedMessage<Q> {
    private final @Nullable Q request;
    private final Status status;

    private ReceivedMessage(@Nullable Q request, Status status) {
        this.request = request;
        this.status = status;
    }

    public static <Q> ReceivedMessage<Q> of(Q request) {
        return new ReceivedMessage<>(request, Status.OK);
    }

    static <Q> ReceivedMessage<Q> refused(Status status) {
        Check.that(!status.isOk(), "a refusal needs an error");
        return new ReceivedMessage<>(null, status);
    }

    /** The request; null if it is rejected. */
    public @Nullable Q request() {
        return request;
    }

    public Status status() {
        return status;
    }
}
