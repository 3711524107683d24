package dev.plinth.server.clients.encoding;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.error.GoStatus;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;

/**
 * Finds the gRPC status and the error text for a rejected request. It also distinguishes a
 * service's statuses from the transport's.
 */
public final class ErrorMapping {
    private ErrorMapping() {}

    /**
     * The status for a rejected request. Most errors have a fixed text; the others take the
     * exception's message.
     */
    public static Status status(RefusedException refused) {
        // The exception can ask for the code UNAVAILABLE in place of its error's usual code.
        if (refused.isUnavailable()) {
            return Status.UNAVAILABLE.withDescription(refused.error().text());
        }
        return switch (refused.error()) {
            case UNMAPPED -> Status.UNKNOWN.withDescription(refused.getMessage());
            // etcd does not have these errors.
            case NAMESPACE_QUOTA_EXCEEDED,
                    MEMORY_BUDGET_EXCEEDED,
                    RESPONSE_DROPPED,
                    DAMAGED_PAGE,
                    DAMAGED_MEMBER,
                    REMOVAL_REFUSED ->
                    refused.error()
                            .code()
                            .toStatus()
                            .withDescription("etcdserver: plinth: " + refused.getMessage());
            // In a keyspace, the message may be etcd's text with a reason added.
            case LEARNER_NOT_READY, TOO_MANY_OPERATIONS ->
                    EtcdError.isServerText(refused.getMessage())
                            ? refused.error().status().withDescription(refused.getMessage())
                            : refused.error().status();
            default -> refused.error().status();
        };
    }

    /** The description that {@link #status} gives to a rejected request. */
    public static String text(RefusedException refused) {
        String description = status(refused).getDescription();
        return description == null ? "" : description;
    }

    /** The status as Go clients print it. A rejected watch contains this text as its reason. */
    public static String goClientText(RefusedException refused) {
        return GoStatus.text(status(refused));
    }

    /**
     * Whether a service has returned this status, as opposed to the transport after a lost
     * connection.
     */
    public static boolean isFromService(Status status) {
        return EtcdError.isServerText(status.getDescription()) || isSentAway(status);
    }

    /** Whether a member has sent a call away, so that its client tries another one. */
    public static boolean isSentAway(Status status) {
        return EtcdError.of(status.getDescription()) == EtcdError.SENT_AWAY;
    }
}
