package dev.plinth.server.clients.call;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.apply.MvccRefusals;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.concurrent.RejectedExecutionException;

/**
 * Makes the checks at the start of every call. The cluster must have agreed on a version. A learner
 * supports only a few methods, unless it is a read replica. The metadata must be valid. If the
 * caller requires a leader, there must be one, or an election that will soon bring one.
 *
 * <p>This class also finds the gRPC status for a call that has thrown an exception.
 */
public final class CallGuard {

    private final LocalMember member;

    private final boolean servesAsLearner;

    /**
     * @param servesAsLearner whether the member is a read replica, which serves all calls although
     *     it is a learner
     */
    public CallGuard(LocalMember member, boolean servesAsLearner) {
        this.member = member;
        this.servesAsLearner = servesAsLearner;
    }

    /**
     * Wraps a handler so that each of its calls must pass {@link #check} first. It is for methods
     * that learners do not support.
     */
    public Call.Handler wrap(Call.Handler handler) {
        return call -> {
            try {
                check(/* allowedOnLearner= */ false, call.headers());
            } catch (RefusedException refused) {
                call.close(ErrorMapping.status(refused));
                return Call.Listener.NONE;
            }
            return handler.start(call);
        };
    }

    /**
     * Throws if a call with these headers must be refused, for one of the reasons in the class
     * comment.
     */
    public void check(boolean allowedOnLearner, Headers headers) throws RefusedException {
        if (member.clusterVersion() == null) {
            throw cannotServeError(EtcdError.NOT_CAPABLE);
        }
        if (!allowedOnLearner && refusesAsLearner(member, servesAsLearner)) {
            throw cannotServeError(EtcdError.NOT_SUPPORTED_FOR_LEARNER);
        }
        String version = headers.get("client-api-version");
        if (version != null && !isUtf8(version)) {
            throw RefusedException.of(EtcdError.INVALID_CLIENT_API_VERSION);
        }
        if (requiresLeader(headers) && !member.expectsLeader()) {
            throw RefusedException.of(EtcdError.NO_LEADER);
        }
    }

    static boolean refusesAsLearner(LocalMember member, boolean servesAsLearner) {
        return !servesAsLearner && member.isLearner();
    }

    /**
     * The error for a call that this member cannot serve. While the member runs as etcd 3.5, the
     * error has the code Unavailable, because the clients of that version try again or elsewhere
     * only after that code.
     */
    private RefusedException cannotServeError(EtcdError error) {
        return member.runsAs(CompatVersion.V3_5)
                ? RefusedException.unavailable(error)
                : RefusedException.of(error);
    }

    public static boolean requiresLeader(Headers headers) {
        return "true".equals(headers.get("hasleader"));
    }

    /** Whether a header's value, which has one byte in each char, is valid UTF-8. */
    private static boolean isUtf8(String bytes) {
        for (int i = 0; i < bytes.length(); i++) {
            if (bytes.charAt(i) > Byte.MAX_VALUE) {
                return ByteString.copyFrom(bytes, ISO_8859_1).isValidUtf8();
            }
        }
        return true;
    }

    /** The status for an exception of a call. Logs it if it is an internal error. */
    public static Status statusOfFailure(Call call, Throwable fault, Log log) {
        return switch (fault) {
            case RefusedException refused -> ErrorMapping.status(refused);
            case MvccException refused -> ErrorMapping.status(MvccRefusals.refusal(refused));
            case StatusRuntimeException known -> known.getStatus();
            // A rejected task means that the store has stopped. Only the password pool rejects work
            // when it is full, and its caller handles that.
            case DatabaseException.NotOpen _, RejectedExecutionException _ ->
                    ErrorMapping.status(RefusedException.of(EtcdError.STOPPED));
            // Do not log each failed call: the damaged page has been logged once already.
            case DatabaseException.Corrupted _ ->
                    Status.DATA_LOSS.withDescription(fault.getMessage());
            default -> {
                log.error("request failed: " + call.method().getFullMethodName(), fault);
                yield Status.UNKNOWN.withDescription(String.valueOf(fault.getMessage()));
            }
        };
    }
}
