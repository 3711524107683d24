package dev.plinth.server.clients.json;

import io.grpc.Status;

/** The body is not valid JSON, or is too large. The client gets to see the message. */
public final class JsonSyntaxException extends Exception {
    private static final long serialVersionUID = 1L;

    private final boolean isTooLarge;

    JsonSyntaxException(String message) {
        this(message, /* isTooLarge= */ false);
    }

    private JsonSyntaxException(String message, boolean isTooLarge) {
        super(
                message,
                /* cause= */ null,
                /* enableSuppression= */ false,
                /* writableStackTrace= */ false);
        this.isTooLarge = isTooLarge;
    }

    static JsonSyntaxException tooLarge(String message) {
        return new JsonSyntaxException(message, /* isTooLarge= */ true);
    }

    /** The error for the client. */
    public Status status() {
        return isTooLarge
                ? Status.RESOURCE_EXHAUSTED.withDescription(
                        "grpc: received message larger than max (" + getMessage() + ")")
                : Status.INVALID_ARGUMENT.withDescription(getMessage());
    }
}
