package dev.plinth.server.sim;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.server.error.EtcdError;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A client's request and its outcome. */
public final class Operation {
    public static final long NEVER = Long.MAX_VALUE;

    enum Kind {
        PUT,
        DELETE,
        TXN,
        COMPACT,
        GRANT,
        REVOKE,
        /** A linearizable read. */
        RANGE,
        /** A read of the member's local state. */
        SERIALIZABLE_RANGE,
        RENEW;

        boolean isWrite() {
            return switch (this) {
                case PUT, DELETE, TXN, COMPACT, GRANT, REVOKE -> true;
                case RANGE, SERIALIZABLE_RANGE, RENEW -> false;
            };
        }
    }

    final int client;
    final Kind kind;
    final Message request;
    final long begin;

    /** When the client got the response; {@link #NEVER} if it has none. */
    long end = NEVER;

    /** When the member reported a failure to the client; {@link #NEVER} if it did not. */
    long failed = NEVER;

    /** When the member proposed it to raft; 0 if it did not. */
    long proposed;

    /** ID of a write in the log; 0 before it is proposed. */
    long requestId;

    /** The term of the leader that a renewal reached; 0 if that behaved like an etcd. */
    long leaderTerm;

    /** The response without its header; null if the request was refused or has no response. */
    @Nullable Message response;

    /** Revision of the response's header. */
    long revision;

    /** Why the state machine refused it. */
    @Nullable EtcdError refusal;

    /** Why the member failed the request without a result; null if it did not. */
    @Nullable EtcdError failure;

    private Consumer<EtcdError> onFailure = _ -> {};

    Operation(int client, Kind kind, Message request, long begin) {
        this.client = client;
        this.kind = kind;
        this.request = request;
        this.begin = begin;
    }

    /** The lease that this grants or renews; 0 for other requests. */
    long lease() {
        return switch (kind) {
            case GRANT -> ((LeaseGrantRequest) request).getID();
            case RENEW -> ((LeaseKeepAliveRequest) request).getID();
            default -> 0;
        };
    }

    /** Sets what runs if the member fails the request without a result. */
    public void onFailure(Consumer<EtcdError> action) {
        onFailure = action;
    }

    void fail(EtcdError error) {
        failure = error;
        onFailure.accept(error);
    }

    public boolean isAnswered() {
        return end != NEVER;
    }

    /** Whether it has a response that is no refusal. */
    public boolean isSuccessful() {
        return response != null;
    }

    public long revision() {
        return revision;
    }

    /** How long the response took; {@link #NEVER} if there is none. */
    public long nanos() {
        return isAnswered() ? end - begin : NEVER;
    }

    @Override
    public String toString() {
        return "client %d: %s %s -> %s at revision %d [%.6f, %s]"
                .formatted(
                        client,
                        kind,
                        oneLine(request),
                        refusal != null ? refusal : response == null ? "?" : oneLine(response),
                        revision,
                        begin / 1e9,
                        end == NEVER ? "open" : "%.6f".formatted(end / 1e9));
    }

    static String oneLine(Message message) {
        return message.toString().replaceAll("\\s+", " ");
    }
}
