package dev.plinth.client;

import dev.plinth.server.error.GoStatus;
import io.grpc.Status;
import io.grpc.Status.Code;
import org.jspecify.annotations.Nullable;

/**
 * A call failed. The subclass tells the program how to react, {@link #reason} identifies the exact
 * error, and the message is the server's own text.
 */
public sealed class EtcdException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final Reason reason;
    private final Code code;

    private EtcdException(Reason reason, Code code, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.reason = reason;
        this.code = code;
    }

    /** The exact error; {@link Reason#OTHER} if the client does not know it. */
    public final Reason reason() {
        return reason;
    }

    /** The gRPC status code of the call. */
    public final Code code() {
        return code;
    }

    /** The requested revision has been compacted. */
    public static final class Compacted extends EtcdException {
        private static final long serialVersionUID = 1L;
        private final long compactRevision;

        private Compacted(long compactRevision) {
            super(
                    Reason.COMPACTED,
                    Reason.COMPACTED.code(),
                    Reason.COMPACTED.text(),
                    /* cause= */ null);
            this.compactRevision = compactRevision;
        }

        /** The revision up to which history was compacted; 0 if the server did not report it. */
        public long compactRevision() {
            return compactRevision;
        }
    }

    /** The lease has expired, was revoked, or never existed. */
    public static final class LeaseNotFound extends EtcdException {
        private static final long serialVersionUID = 1L;

        private LeaseNotFound() {
            super(
                    Reason.LEASE_NOT_FOUND,
                    Reason.LEASE_NOT_FOUND.code(),
                    Reason.LEASE_NOT_FOUND.text(),
                    /* cause= */ null);
        }
    }

    /** The user lacks the permission, or authentication failed. */
    public static final class PermissionDenied extends EtcdException {
        private static final long serialVersionUID = 1L;

        private PermissionDenied(Reason reason, Code code, String message, Throwable cause) {
            super(reason, code, message, cause);
        }
    }

    /**
     * No server could handle the call, and none has carried it out, so the program may retry it.
     * For a write, this exception means that the write was never sent.
     */
    public static final class Unavailable extends EtcdException {
        private static final long serialVersionUID = 1L;

        private Unavailable(Reason reason, Code code, String message, @Nullable Throwable cause) {
            super(reason, code, message, cause);
        }
    }

    /**
     * No response arrived before the deadline. For a write, this exception means that the write was
     * never sent.
     */
    public static final class DeadlineExceeded extends EtcdException {
        private static final long serialVersionUID = 1L;

        private DeadlineExceeded(String message, Throwable cause) {
            super(Reason.DEADLINE_EXCEEDED, Code.DEADLINE_EXCEEDED, message, cause);
        }
    }

    /**
     * A write was sent but no response arrived. It may have been carried out, may still be carried
     * out, or may be lost. Check the state before you retry it.
     */
    public static final class OutcomeUnknown extends EtcdException {
        private static final long serialVersionUID = 1L;

        private OutcomeUnknown(Reason reason, Code code, String message, Throwable cause) {
            super(reason, code, message, cause);
        }
    }

    /** The caller cancelled the call, the thread was interrupted, or the client was closed. */
    public static final class Cancelled extends EtcdException {
        private static final long serialVersionUID = 1L;

        private Cancelled(Reason reason, String message, @Nullable Throwable cause) {
            super(reason, Code.CANCELLED, message, cause);
        }
    }

    /** The server rejected the call; see {@link #reason}. */
    public static final class Refused extends EtcdException {
        private static final long serialVersionUID = 1L;

        private Refused(Reason reason, Code code, String message, @Nullable Throwable cause) {
            super(reason, code, message, cause);
        }
    }

    /** Converts the status of a failed call that cannot have changed anything. */
    static EtcdException of(Status status) {
        Reason reason = Reason.of(status.getDescription());
        Code code = status.getCode();
        String message = message(status);
        Throwable cause = status.asRuntimeException();
        return switch (reason) {
            case COMPACTED -> new Compacted(/* compactRevision= */ 0);
            case LEASE_NOT_FOUND -> new LeaseNotFound();
            case PERMISSION_DENIED,
                    AUTHENTICATION_FAILED,
                    INVALID_AUTH_TOKEN,
                    AUTH_REVISION_OLD,
                    USER_NAME_EMPTY ->
                    new PermissionDenied(reason, code, message, cause);
            default ->
                    switch (code) {
                        case UNAVAILABLE -> new Unavailable(reason, code, message, cause);
                        case DEADLINE_EXCEEDED -> new DeadlineExceeded(message, cause);
                        case CANCELLED -> new Cancelled(reason, message, cause);
                        default -> new Refused(reason, code, message, cause);
                    };
        };
    }

    static EtcdException of(Reason reason) {
        return of(reason.code().toStatus().withDescription(reason.text()));
    }

    static EtcdException compacted(long compactRevision) {
        return new Compacted(compactRevision);
    }

    static EtcdException interrupted(InterruptedException cause) {
        return new Cancelled(Reason.OTHER, "interrupted", cause);
    }

    static EtcdException invalid(String message) {
        return new Refused(Reason.OTHER, Code.INVALID_ARGUMENT, message, /* cause= */ null);
    }

    /**
     * Converts the status of a failed write that was sent. Unless the server clearly rejected the
     * write, its outcome is unknown.
     */
    static EtcdException ofWrite(Status status) {
        Reason reason = Reason.of(status.getDescription());
        boolean mayBeApplied =
                switch (status.getCode()) {
                    case UNAVAILABLE -> reason != Reason.SENT_AWAY;
                    case DEADLINE_EXCEEDED, CANCELLED, INTERNAL, DATA_LOSS -> true;
                    // The server also rejects some writes with this code, but then with a known
                    // text.
                    case UNKNOWN -> reason == Reason.OTHER;
                    default -> false;
                };
        return mayBeApplied
                ? new OutcomeUnknown(
                        reason, status.getCode(), message(status), status.asRuntimeException())
                : of(status);
    }

    /**
     * Parses the reason for which a server cancelled a watch: either a gRPC status as Go prints it,
     * or plain text.
     */
    static EtcdException ofCancelReason(String text) {
        String description = GoStatus.description(text);
        Reason reason = Reason.of(description);
        return reason == Reason.OTHER
                ? new Refused(reason, Code.FAILED_PRECONDITION, description, /* cause= */ null)
                : of(reason);
    }

    /**
     * Returns the server's text, preceded by the status code if the client does not know the error.
     */
    private static String message(Status status) {
        String description = status.getDescription();
        return description == null
                ? status.getCode().name()
                : Reason.of(description) == Reason.OTHER
                        ? status.getCode() + ": " + description
                        : description;
    }
}
