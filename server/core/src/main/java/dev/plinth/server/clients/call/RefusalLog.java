package dev.plinth.server.clients.call;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.MemberPromoteRequest;
import dev.plinth.api.etcdserverpb.MemberRemoveRequest;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Logs the refused calls that etcd logs: wrong passwords and tokens, and changes of the membership
 * that would endanger the quorum. Any thread.
 */
final class RefusalLog {
    private static final int FINGERPRINT_DIGITS = 12;
    private static final String TOO_FEW_STARTED = text(EtcdError.NOT_ENOUGH_STARTED_MEMBERS);
    private static final String UNHEALTHY = text(EtcdError.UNHEALTHY_CLUSTER);

    // Each of these three maps leads from the text of a call's error to the message to log.
    private static final Map<String, String> ADDITIONS =
            Map.of(
                    TOO_FEW_STARTED, "rejecting member add request; not enough healthy members",
                    UNHEALTHY,
                            "rejecting member add request; local member has not been connected to majority peers, reconfigure breaks active quorum");
    private static final Map<String, String> REMOVALS =
            Map.of(
                    TOO_FEW_STARTED, "rejecting member remove request; not enough healthy members",
                    UNHEALTHY,
                            "rejecting member remove request; local member has not been connected to all peers, reconfigure breaks active quorum");
    private static final Map<String, String> PROMOTIONS =
            Map.of(
                    TOO_FEW_STARTED,
                    "rejecting member promote request; not enough healthy members",
                    text(EtcdError.LEARNER_NOT_READY),
                    "rejecting promote learner: learner is not ready");

    private static final String WRONG_PASSWORD = text(EtcdError.AUTHENTICATION_FAILED);
    private static final String WRONG_TOKEN = text(EtcdError.INVALID_AUTH_TOKEN);

    private RefusalLog() {}

    private static String text(EtcdError error) {
        return ErrorMapping.text(RefusedException.of(error));
    }

    /**
     * Logs a failed call if its error is one of those in the class comment.
     *
     * @param request null if no valid request has arrived
     * @param localId this member's ID
     */
    static void logIfNeeded(
            @Nullable Object request, Headers headers, Status status, long localId, Log log) {
        String error = String.valueOf(status.getDescription());
        if (error.equals(WRONG_TOKEN)) {
            // A hash tells clients apart, without giving away a token that may be valid elsewhere.
            String hash =
                    Hashing.sha256()
                            .hashString(String.valueOf(Callers.token(headers)), UTF_8)
                            .toString();
            log.warn(
                    "invalid auth token",
                    "token-fingerprint",
                    hash.substring(0, FINGERPRINT_DIGITS));
            return;
        }
        switch (request) {
            case AuthenticateRequest login when error.equals(WRONG_PASSWORD) -> {
                // Anybody can send any name, so the log takes only its beginning.
                String user = SafeText.cutName(login.getName(), 256);
                log.warn(
                        "invalid authentication was requested",
                        "user",
                        user,
                        "error",
                        "auth: authentication failed, invalid user ID or password");
            }
            case MemberAddRequest add ->
                    warn(
                            ADDITIONS.get(error),
                            "requested-member-add",
                            add.getPeerURLsList().toString(),
                            error,
                            localId,
                            log);
            case MemberRemoveRequest remove ->
                    warn(
                            REMOVALS.get(error),
                            "requested-member-remove",
                            MemberIds.text(remove.getID()),
                            error,
                            localId,
                            log);
            case MemberPromoteRequest promote ->
                    warn(
                            PROMOTIONS.get(error),
                            "requested-member-promote",
                            MemberIds.text(promote.getID()),
                            error,
                            localId,
                            log);
            case null, default -> {}
        }
    }

    /**
     * Logs a refused change of the membership.
     *
     * @param message null if the error is not one that is logged
     * @param key the name of the log field whose value is {@code member}
     */
    private static void warn(
            @Nullable String message,
            String key,
            String member,
            String error,
            long localId,
            Log log) {
        if (message != null) {
            log.warn(
                    message,
                    "local-member-id",
                    MemberIds.text(localId),
                    key,
                    member,
                    "error",
                    error);
        }
    }
}
