package dev.plinth.client.engine;

import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.error.EtcdError;
import io.grpc.Status;
import io.grpc.Status.Code;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Decides which failed calls are retried, how often, and after what pause. Attempts come in rounds:
 * the client tries as many servers as form a quorum, and pauses only after the last of them.
 *
 * @param attemptsMax number of attempts including the first, at least 1
 * @param pauseNanos time between rounds
 * @param jitter fraction by which the pause varies, from 0 to 1
 * @param retriesStartingMember whether to retry calls that a member rejected because it has just
 *     started and does not know the cluster version yet
 */
public record RetryRules(
        int attemptsMax, long pauseNanos, double jitter, boolean retriesStartingMember) {
    /**
     * Methods that do no harm if they run twice. If a lease is granted twice, the unused one
     * expires.
     */
    private static final Set<String> REPEATABLE =
            Set.of(
                    "etcdserverpb.KV/Range",
                    "etcdserverpb.Lease/LeaseTimeToLive",
                    "etcdserverpb.Lease/LeaseLeases",
                    "etcdserverpb.Lease/LeaseKeepAlive",
                    "etcdserverpb.Lease/LeaseGrant",
                    "etcdserverpb.Lease/LeaseRevoke",
                    "etcdserverpb.Cluster/MemberList",
                    "etcdserverpb.Maintenance/Status",
                    "etcdserverpb.Maintenance/Hash",
                    "etcdserverpb.Maintenance/HashKV",
                    "etcdserverpb.Maintenance/Alarm",
                    "etcdserverpb.Maintenance/MoveLeader",
                    "etcdserverpb.Auth/Authenticate",
                    "etcdserverpb.Auth/AuthStatus",
                    "etcdserverpb.Auth/UserList",
                    "etcdserverpb.Auth/UserGet",
                    "etcdserverpb.Auth/RoleList",
                    "etcdserverpb.Auth/RoleGet");

    static boolean isRepeatable(String fullMethodName, Object request) {
        return REPEATABLE.contains(fullMethodName)
                || (request instanceof TxnRequest txn && isReadOnly(txn));
    }

    private static boolean isReadOnly(TxnRequest txn) {
        return isReadOnly(txn.getSuccessList()) && isReadOnly(txn.getFailureList());
    }

    private static boolean isReadOnly(List<RequestOp> operations) {
        return operations.stream()
                .allMatch(operation ->
                        operation.hasRequestRange()
                                || (operation.hasRequestTxn()
                                        && isReadOnly(operation.getRequestTxn())));
    }

    /**
     * Whether a failed call may be retried.
     *
     * @param isHarmless whether a second attempt does no harm, because the method may run twice or
     *     the call was never sent
     * @param serverCount number of servers. A learner rejects a call before it does anything, so
     *     another server may take it
     */
    boolean mayRetry(boolean isHarmless, Status failure, int serverCount) {
        return switch (EtcdError.of(failure.getDescription())) {
            case NOT_SUPPORTED_FOR_LEARNER -> serverCount > 1;
            // The member has not proposed the request, because it waits for its disk.
            case SENT_AWAY -> true;
            case NOT_CAPABLE -> retriesStartingMember;
            default -> isHarmless && failure.getCode() == Code.UNAVAILABLE;
        };
    }

    /** Whether a new token may solve the problem that this error text describes. */
    public static boolean needsNewToken(@Nullable String errorText) {
        return switch (EtcdError.of(errorText)) {
            case INVALID_AUTH_TOKEN, AUTH_REVISION_OLD, USER_NAME_EMPTY -> true;
            default -> false;
        };
    }

    /**
     * Whether a call was refused only because users or roles changed while it was running. A member
     * checks that before it changes a key, so a client that is known by its certificate can repeat
     * even a write. A token in the program's own header would be refused again.
     */
    static boolean isCausedByAuthChange(@Nullable String errorText, OutgoingHeaders headers) {
        return EtcdError.of(errorText) == EtcdError.AUTH_REVISION_OLD && !headers.hasOwnToken();
    }

    /**
     * Returns how long to wait after {@code attempts} attempts have failed. It is 0 within a round.
     */
    long pauseNanos(int attempts, int serverCount, RandomGenerator random) {
        int quorum = serverCount / 2 + 1;
        return attempts % quorum != 0
                ? 0
                : (long) (pauseNanos * (1 + jitter * (2 * random.nextDouble() - 1)));
    }
}
