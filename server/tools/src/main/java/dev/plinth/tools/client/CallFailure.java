package dev.plinth.tools.client;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.error.GoStatus;
import io.grpc.Status;
import io.grpc.Status.Code;
import java.io.IOException;

/**
 * Thrown when a gRPC call of a command-line tool has failed. The message is the one that etcd's Go
 * client shows.
 */
public final class CallFailure extends Exception {
    private static final long serialVersionUID = 1L;
    private static final String DEADLINE_TEXT = "context deadline exceeded";

    private final transient Status status;

    private CallFailure(String message, Status status) {
        // The client engine finds the status by searching the causes.
        super(message, status.asException());
        this.status = status;
    }

    public static CallFailure of(Status status) {
        return new CallFailure(text(status), status);
    }

    /** Creates a failure that comes from this client, not from a server. */
    public static CallFailure local(String message) {
        return new CallFailure(message, Status.UNKNOWN.withDescription(message));
    }

    /** Creates a failure whose message says more than its status. */
    public static CallFailure withMessage(Status status, String message) {
        return new CallFailure(message, status);
    }

    /** The message, in one line. */
    public String text() {
        return String.valueOf(getMessage());
    }

    public Status status() {
        return status;
    }

    /** Whether the server responded with this error. */
    public boolean is(EtcdError error) {
        return error.text().equals(status.getDescription());
    }

    private static String text(Status status) {
        String description = status.getDescription() == null ? "" : status.getDescription();
        if (isKnown(description)) {
            return description;
        }
        return switch (status.getCode()) {
            // If a failed connection is the cause, the description says more than the usual text.
            case DEADLINE_EXCEEDED ->
                    status.getCause() instanceof IOException ? description : DEADLINE_TEXT;
            case CANCELLED -> "context canceled";
            default -> GoStatus.text(status);
        };
    }

    /** The message for a watch that the server cancelled after it had started. */
    static String watchCancelText(String cancelReason) {
        return isKnown(cancelReason)
                ? cancelReason
                : GoStatus.text(Code.FAILED_PRECONDITION, cancelReason);
    }

    /**
     * Whether the text is one of the server's errors that {@link EtcdError} lists. These are shown
     * as they are, without the gRPC code.
     */
    private static boolean isKnown(String description) {
        return EtcdError.isServerText(description)
                && EtcdError.of(description) != EtcdError.UNMAPPED;
    }
}
