package dev.plinth.client;

import dev.plinth.client.engine.RpcClient;
import dev.plinth.server.error.EtcdError;
import io.grpc.Status.Code;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The errors that servers report with a fixed status and text, and a few that the client itself
 * detects.
 */
public enum Reason {
    KEY_NOT_PROVIDED(EtcdError.KEY_NOT_PROVIDED),
    KEY_NOT_FOUND(EtcdError.KEY_NOT_FOUND),
    VALUE_PROVIDED(EtcdError.VALUE_PROVIDED),
    LEASE_PROVIDED(EtcdError.LEASE_PROVIDED),
    TOO_MANY_OPERATIONS(EtcdError.TOO_MANY_OPERATIONS),
    DUPLICATE_KEY(EtcdError.DUPLICATE_KEY),
    INVALID_CLIENT_API_VERSION(EtcdError.INVALID_CLIENT_API_VERSION),
    INVALID_SORT_OPTION(EtcdError.INVALID_SORT_OPTION),
    COMPACTED(EtcdError.COMPACTED),
    FUTURE_REVISION(EtcdError.FUTURE_REVISION),
    NO_SPACE(EtcdError.NO_SPACE),
    LEASE_NOT_FOUND(EtcdError.LEASE_NOT_FOUND),
    LEASE_EXISTS(EtcdError.LEASE_EXISTS),
    LEASE_TTL_TOO_LARGE(EtcdError.LEASE_TTL_TOO_LARGE),
    WATCH_CANCELED(EtcdError.WATCH_CANCELED),
    MEMBER_EXISTS(EtcdError.MEMBER_EXISTS),
    PEER_URL_EXISTS(EtcdError.PEER_URL_EXISTS),
    NOT_ENOUGH_STARTED_MEMBERS(EtcdError.NOT_ENOUGH_STARTED_MEMBERS),
    MEMBER_BAD_URLS(EtcdError.MEMBER_BAD_URLS),
    MEMBER_NOT_FOUND(EtcdError.MEMBER_NOT_FOUND),
    MEMBER_NOT_LEARNER(EtcdError.MEMBER_NOT_LEARNER),
    LEARNER_NOT_READY(EtcdError.LEARNER_NOT_READY),
    TOO_MANY_LEARNERS(EtcdError.TOO_MANY_LEARNERS),
    CLUSTER_ID_MISMATCH(EtcdError.CLUSTER_ID_MISMATCH),
    REQUEST_TOO_LARGE(EtcdError.REQUEST_TOO_LARGE),
    TOO_MANY_REQUESTS(EtcdError.TOO_MANY_REQUESTS),
    ROOT_USER_MISSING(EtcdError.ROOT_USER_MISSING),
    ROOT_ROLE_MISSING(EtcdError.ROOT_ROLE_MISSING),
    USER_EXISTS(EtcdError.USER_EXISTS),
    USER_NAME_EMPTY(EtcdError.USER_NAME_EMPTY),
    USER_NOT_FOUND(EtcdError.USER_NOT_FOUND),
    ROLE_EXISTS(EtcdError.ROLE_EXISTS),
    ROLE_NOT_FOUND(EtcdError.ROLE_NOT_FOUND),
    ROLE_NAME_EMPTY(EtcdError.ROLE_NAME_EMPTY),
    AUTHENTICATION_FAILED(EtcdError.AUTHENTICATION_FAILED),
    PERMISSION_NOT_GIVEN(EtcdError.PERMISSION_NOT_GIVEN),
    PERMISSION_DENIED(EtcdError.PERMISSION_DENIED),
    ROLE_NOT_GRANTED(EtcdError.ROLE_NOT_GRANTED),
    PERMISSION_NOT_GRANTED(EtcdError.PERMISSION_NOT_GRANTED),
    AUTH_NOT_ENABLED(EtcdError.AUTH_NOT_ENABLED),
    INVALID_AUTH_TOKEN(EtcdError.INVALID_AUTH_TOKEN),
    INVALID_AUTH_MANAGEMENT(EtcdError.INVALID_AUTH_MANAGEMENT),
    AUTH_REVISION_OLD(EtcdError.AUTH_REVISION_OLD),
    NO_LEADER(EtcdError.NO_LEADER),
    NOT_LEADER(EtcdError.NOT_LEADER),
    LEADER_CHANGED(EtcdError.LEADER_CHANGED),
    NOT_CAPABLE(EtcdError.NOT_CAPABLE),
    STOPPED(EtcdError.STOPPED),
    TIMEOUT(EtcdError.TIMEOUT),
    TIMEOUT_LEADER_FAILURE(EtcdError.TIMEOUT_LEADER_FAILURE),
    TIMEOUT_CONNECTION_LOST(EtcdError.TIMEOUT_CONNECTION_LOST),
    TIMEOUT_WAITING_APPLIED(EtcdError.TIMEOUT_WAITING_APPLIED),
    UNHEALTHY_CLUSTER(EtcdError.UNHEALTHY_CLUSTER),
    CORRUPT_CLUSTER(EtcdError.CORRUPT_CLUSTER),
    NOT_SUPPORTED_FOR_LEARNER(EtcdError.NOT_SUPPORTED_FOR_LEARNER),
    BAD_LEADER_TRANSFEREE(EtcdError.BAD_LEADER_TRANSFEREE),
    WRONG_DOWNGRADE_VERSION_FORMAT(EtcdError.WRONG_DOWNGRADE_VERSION_FORMAT),
    INVALID_DOWNGRADE_VERSION(EtcdError.INVALID_DOWNGRADE_VERSION),
    DOWNGRADE_CLUSTER_VERSION_UNKNOWN(EtcdError.DOWNGRADE_CLUSTER_VERSION_UNKNOWN),
    DOWNGRADE_IN_PROGRESS(EtcdError.DOWNGRADE_IN_PROGRESS),
    NO_DOWNGRADE_IN_PROGRESS(EtcdError.NO_DOWNGRADE_IN_PROGRESS),
    REQUEST_CANCELED(EtcdError.REQUEST_CANCELED),
    DEADLINE_EXCEEDED(EtcdError.DEADLINE_EXCEEDED),

    /**
     * Detected by the client: every member is behind a response that this client has already seen.
     */
    STALE_MEMBERS(
            Code.UNAVAILABLE,
            "etcdclient: no cluster members have a revision"
                    + " higher than the previously received revision"),

    /** Detected by the client: a server is older than the program accepts. */
    OLD_CLUSTER(Code.FAILED_PRECONDITION, "etcdclient: old cluster version"),

    /** Detected by the client: it was closed. */
    CLIENT_CLOSED(Code.CANCELLED, RpcClient.CLOSED_TEXT),

    /** Any other error; see the message. */
    OTHER(Code.UNKNOWN, ""),

    /** Only from Plinth: the member waits for its disk, and has not carried out the call. */
    SENT_AWAY(EtcdError.SENT_AWAY);

    private static final Map<String, Reason> BY_TEXT = new HashMap<>();

    static {
        for (Reason reason : values()) {
            BY_TEXT.put(reason.text, reason);
        }
    }

    private final Code code;
    private final String text;

    Reason(EtcdError error) {
        this(error.code(), error.text());
    }

    Reason(Code code, String text) {
        this.code = code;
        this.text = text;
    }

    /** The gRPC status code that servers send. */
    public Code code() {
        return code;
    }

    /** The text that servers send. */
    public String text() {
        return text;
    }

    static Reason of(@Nullable String text) {
        return text == null ? OTHER : BY_TEXT.getOrDefault(text, OTHER);
    }
}
