package dev.plinth.server.error;

import io.grpc.Status;
import io.grpc.Status.Code;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * All errors that have a fixed status code and text for clients.
 *
 * <p>Clients check the texts as well as the codes, so both are etcd's. That is why some texts have
 * wrong grammar, and why {@link #NOT_ENOUGH_STARTED_MEMBERS} and {@link #TOO_MANY_REQUESTS} have
 * the code Unknown although another one would fit better.
 *
 * <p>Where a constant says that its text varies, the text here is only a short form. The client
 * gets a more detailed one, from the exception with which the server refuses the request.
 *
 * <p>When you add an error that etcd has, add it to the client's {@code Reason} too. When you add
 * one that etcd lacks, list it among the exceptions in {@code ReasonsTest}, in {@code
 * server/testing}.
 */
public enum EtcdError {
    KEY_NOT_PROVIDED(Code.INVALID_ARGUMENT, "key is not provided"),
    KEY_NOT_FOUND(Code.INVALID_ARGUMENT, "key not found"),
    VALUE_PROVIDED(Code.INVALID_ARGUMENT, "value is provided"),
    LEASE_PROVIDED(Code.INVALID_ARGUMENT, "lease is provided"),
    TOO_MANY_OPERATIONS(Code.INVALID_ARGUMENT, "too many operations in txn request"),
    DUPLICATE_KEY(Code.INVALID_ARGUMENT, "duplicate key given in txn request"),
    INVALID_CLIENT_API_VERSION(Code.INVALID_ARGUMENT, "invalid client api version"),
    INVALID_SORT_OPTION(Code.INVALID_ARGUMENT, "invalid sort option"),
    COMPACTED(Code.OUT_OF_RANGE, "mvcc: required revision has been compacted"),
    FUTURE_REVISION(Code.OUT_OF_RANGE, "mvcc: required revision is a future revision"),
    NO_SPACE(Code.RESOURCE_EXHAUSTED, "mvcc: database space exceeded"),
    LEASE_NOT_FOUND(Code.NOT_FOUND, "requested lease not found"),
    LEASE_EXISTS(Code.FAILED_PRECONDITION, "lease already exists"),
    LEASE_TTL_TOO_LARGE(Code.OUT_OF_RANGE, "too large lease TTL"),
    WATCH_CANCELED(Code.CANCELLED, "watch canceled"),
    MEMBER_EXISTS(Code.FAILED_PRECONDITION, "member ID already exist"),
    PEER_URL_EXISTS(Code.FAILED_PRECONDITION, "Peer URLs already exists"),
    NOT_ENOUGH_STARTED_MEMBERS(
            Code.UNKNOWN, "re-configuration failed due to not enough started members"),
    MEMBER_BAD_URLS(Code.INVALID_ARGUMENT, "given member URLs are invalid"),
    MEMBER_NOT_FOUND(Code.NOT_FOUND, "member not found"),
    MEMBER_NOT_LEARNER(Code.FAILED_PRECONDITION, "can only promote a learner member"),
    LEARNER_NOT_READY(
            Code.FAILED_PRECONDITION,
            "can only promote a learner member which is in sync with leader"),
    TOO_MANY_LEARNERS(Code.FAILED_PRECONDITION, "too many learner members in cluster"),
    CLUSTER_ID_MISMATCH(Code.FAILED_PRECONDITION, "cluster ID mismatch"),
    REQUEST_TOO_LARGE(Code.INVALID_ARGUMENT, "request is too large"),
    TOO_MANY_REQUESTS(Code.UNKNOWN, "too many requests"),
    ROOT_USER_MISSING(Code.FAILED_PRECONDITION, "root user does not exist"),
    ROOT_ROLE_MISSING(Code.FAILED_PRECONDITION, "root user does not have root role"),
    USER_EXISTS(Code.FAILED_PRECONDITION, "user name already exists"),
    USER_NAME_EMPTY(Code.INVALID_ARGUMENT, "user name is empty"),
    USER_NOT_FOUND(Code.FAILED_PRECONDITION, "user name not found"),
    ROLE_EXISTS(Code.FAILED_PRECONDITION, "role name already exists"),
    ROLE_NOT_FOUND(Code.FAILED_PRECONDITION, "role name not found"),
    ROLE_NAME_EMPTY(Code.INVALID_ARGUMENT, "role name is empty"),
    AUTHENTICATION_FAILED(
            Code.INVALID_ARGUMENT, "authentication failed, invalid user ID or password"),
    PERMISSION_NOT_GIVEN(Code.INVALID_ARGUMENT, "permission not given"),
    PERMISSION_DENIED(Code.PERMISSION_DENIED, "permission denied"),
    ROLE_NOT_GRANTED(Code.FAILED_PRECONDITION, "role is not granted to the user"),
    PERMISSION_NOT_GRANTED(Code.FAILED_PRECONDITION, "permission is not granted to the role"),
    AUTH_NOT_ENABLED(Code.FAILED_PRECONDITION, "authentication is not enabled"),
    INVALID_AUTH_TOKEN(Code.UNAUTHENTICATED, "invalid auth token"),
    INVALID_AUTH_MANAGEMENT(Code.INVALID_ARGUMENT, "invalid auth management"),
    AUTH_REVISION_OLD(Code.INVALID_ARGUMENT, "revision of auth store is old"),
    NO_LEADER(Code.UNAVAILABLE, "no leader"),
    NOT_LEADER(Code.FAILED_PRECONDITION, "not leader"),
    LEADER_CHANGED(Code.UNAVAILABLE, "leader changed"),
    NOT_CAPABLE(Code.FAILED_PRECONDITION, "not capable"),
    STOPPED(Code.UNAVAILABLE, "server stopped"),
    TIMEOUT(Code.UNAVAILABLE, "request timed out"),
    TIMEOUT_LEADER_FAILURE(
            Code.UNAVAILABLE, "request timed out, possibly due to previous leader failure"),
    TIMEOUT_CONNECTION_LOST(Code.UNAVAILABLE, "request timed out, possibly due to connection lost"),
    TIMEOUT_WAITING_APPLIED(
            Code.UNAVAILABLE, "request timed out, waiting for the applied index took too long"),
    UNHEALTHY_CLUSTER(Code.UNAVAILABLE, "unhealthy cluster"),
    CORRUPT_CLUSTER(Code.DATA_LOSS, "corrupt cluster"),
    NOT_SUPPORTED_FOR_LEARNER(Code.FAILED_PRECONDITION, "rpc not supported for learner"),
    BAD_LEADER_TRANSFEREE(Code.FAILED_PRECONDITION, "bad leader transferee"),
    WRONG_DOWNGRADE_VERSION_FORMAT(Code.INVALID_ARGUMENT, "wrong downgrade target version format"),
    INVALID_DOWNGRADE_VERSION(Code.INVALID_ARGUMENT, "invalid downgrade target version"),
    DOWNGRADE_CLUSTER_VERSION_UNKNOWN(
            Code.FAILED_PRECONDITION, "cluster version not found during downgrade"),
    DOWNGRADE_IN_PROGRESS(Code.FAILED_PRECONDITION, "cluster has a downgrade job in progress"),
    NO_DOWNGRADE_IN_PROGRESS(Code.FAILED_PRECONDITION, "no inflight downgrade job"),
    REQUEST_CANCELED(Code.CANCELLED, "request canceled"),
    DEADLINE_EXCEEDED(Code.DEADLINE_EXCEEDED, "context deadline exceeded"),
    RANGE_STREAM_SORT_UNSUPPORTED(
            Code.UNIMPLEMENTED,
            /* prefix= */ "",
            "RangeStream does not support custom sort orders"),
    RANGE_STREAM_FILTER_UNSUPPORTED(
            Code.UNIMPLEMENTED, /* prefix= */ "", "RangeStream does not support revision filters"),

    /** Not in etcd: a key prefix has reached its quota. The text varies. */
    NAMESPACE_QUOTA_EXCEEDED(Code.RESOURCE_EXHAUSTED, "plinth: quota of a prefix exceeded"),

    /** Not in etcd: a response needs a damaged page. The text varies. */
    DAMAGED_PAGE(Code.DATA_LOSS, "plinth: a page is damaged"),

    /** Not in etcd: a damaged page keeps this member from writing. The text varies. */
    DAMAGED_MEMBER(Code.UNAVAILABLE, "plinth: this member takes no writes"),

    /**
     * Not in etcd's server: this member waits for its disk, and has not proposed the request. After
     * exactly this text, etcd's Go client repeats even a write, at its next endpoint.
     */
    SENT_AWAY(Code.UNAVAILABLE, /* prefix= */ "", "there is no connection available"),

    /** Not in etcd: the value of a quota key is invalid. */
    INVALID_NAMESPACE_QUOTA(
            Code.INVALID_ARGUMENT,
            "plinth: a quota is bytes=N, keys=N or both, separated by a space"),

    /** Not in etcd: requests already use too much memory. The text varies. */
    MEMORY_BUDGET_EXCEEDED(Code.RESOURCE_EXHAUSTED, "plinth: memory budget exceeded"),

    /**
     * Not in etcd: a write was applied, but there is no memory for its response. Repeating it would
     * write twice. The text varies.
     */
    RESPONSE_DROPPED(Code.INTERNAL, "plinth: the request was applied, but has no response"),

    /**
     * Not in etcd: the name of a user or role is too long for the database. In etcd, such a name
     * stops the members.
     */
    NAME_TOO_LONG(Code.INVALID_ARGUMENT, "plinth: name of a user or role exceeds 32768 bytes"),

    /** Not in etcd: a request tries to add a voter to a cluster with keyspaces. */
    LEARNER_REQUIRED(
            Code.FAILED_PRECONDITION,
            "plinth: a cluster with keyspaces takes new members only as learners; add it with"
                    + " --learner, start it, and then promote it"),

    /** Not in etcd: a member cannot be removed because of the keyspaces. The text varies. */
    REMOVAL_REFUSED(Code.FAILED_PRECONDITION, "plinth: cannot remove member"),

    /**
     * Any other error. It has no fixed text: the client gets the message of the server's exception.
     */
    UNMAPPED(Code.UNKNOWN, /* prefix= */ "", /* text= */ "");

    private static final String PREFIX = "etcdserver: ";
    private static final Map<String, EtcdError> BY_TEXT = new HashMap<>();

    static {
        for (EtcdError error : values()) {
            BY_TEXT.put(error.text, error);
        }
    }

    private final Code code;
    private final String text;

    EtcdError(Code code, String text) {
        this(code, PREFIX, text);
    }

    EtcdError(Code code, String prefix, String text) {
        this.code = code;
        this.text = prefix + text;
    }

    /** The status code that servers send. */
    public Code code() {
        return code;
    }

    /** The text that servers send; empty for {@link #UNMAPPED}. */
    public String text() {
        return text;
    }

    /** Code and text as the status of a call. */
    public Status status() {
        return code.toStatus().withDescription(text);
    }

    /** The error with this text, or {@link #UNMAPPED}. */
    public static EtcdError of(@Nullable String text) {
        return text == null ? UNMAPPED : BY_TEXT.getOrDefault(text, UNMAPPED);
    }

    /**
     * Whether an error's text comes from a server, as its prefix shows, and not from the transport
     * after a broken connection.
     */
    public static boolean isServerText(@Nullable String text) {
        return text != null && text.startsWith(PREFIX);
    }
}
