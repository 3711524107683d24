package dev.plinth.client;

import dev.plinth.server.error.EtcdError;
import io.grpc.Status;

/** The reason why a lease is no longer kept alive. */
public enum LossReason {
    /** The lease has expired or was revoked, and its keys are deleted. */
    EXPIRED,
    /**
     * No server responded within the time to live, so the lease may have expired and its keys may
     * be gone.
     */
    NOT_RENEWED_IN_TIME,
    /** The member lost its leader, and the client's options require one. */
    NO_LEADER,
    /** The server rejects renewals, for example because the user lacks permission. */
    REFUSED,
    /** The program closed the keep-alive or the client. The lease will expire. */
    CLOSED;

    /** Converts the status that {@code LeaseRenewer} reports for a lost lease. */
    static LossReason of(Status status) {
        return switch (EtcdError.of(status.getDescription())) {
            case LEASE_NOT_FOUND -> EXPIRED;
            case NO_LEADER -> NO_LEADER;
            default ->
                    switch (status.getCode()) {
                        case DEADLINE_EXCEEDED -> NOT_RENEWED_IN_TIME;
                        case CANCELLED -> CLOSED;
                        default -> REFUSED;
                    };
        };
    }
}
