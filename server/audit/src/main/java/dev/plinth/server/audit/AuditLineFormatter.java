package dev.plinth.server.audit;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.walio.io.Clock;
import io.grpc.Status;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a call goes into the audit log, and makes its line. Any thread may use it.
 *
 * <p>It takes only selected fields from a request, so a value or a secret cannot get in by
 * accident. For the same reason, it leaves out error texts other than etcd's fixed ones: they may
 * quote a request.
 */
final class AuditLineFormatter {
    /** Methods that change nothing and need no administrator. They are logged only if they fail. */
    private static final Set<String> READ_ONLY_METHODS =
            Set.of(
                    "Range",
                    "RangeStream",
                    "Watch",
                    "LeaseKeepAlive",
                    "LeaseTimeToLive",
                    "LeaseLeases",
                    "MemberList",
                    "Status",
                    "AuthStatus");

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    private final String keyspaceName;
    private final CallObservers observers;
    private final Predicate<String> userExists;
    private final Clock clock;

    /**
     * Prepares to describe the calls to one store.
     *
     * @param keyspaceName the name of the keyspace; empty for the main store
     * @param userExists whether a user of this name exists
     */
    AuditLineFormatter(
            String keyspaceName,
            CallObservers observers,
            Predicate<String> userExists,
            Clock clock) {
        this.keyspaceName = keyspaceName;
        this.observers = observers;
        this.userExists = userExists;
        this.clock = clock;
    }

    /** Returns the line for a call, including its line break; null if the call is not logged. */
    @Nullable String format(EndedCall call) {
        String method = String.valueOf(call.call().method().getBareMethodName());
        Status status = call.result().status();
        if (status.isOk() && READ_ONLY_METHODS.contains(method)) {
            return null;
        }
        MessageLite request = call.request();
        if (status.isOk() && isReadOnly(request)) {
            return null;
        }
        // Only calls to the main store can manage keyspaces. A request to a keyspace must not put
        // the name of another keyspace into its line.
        KeyspaceSubject managedKeyspace =
                keyspaceName.isEmpty() ? KeyspaceSubject.of(call.method(), request) : null;
        // A snapshot is transferred with one call per piece. These calls are too many to log,
        // unless they fail.
        if (status.isOk() && managedKeyspace != null && managedKeyspace.transfersPiece()) {
            return null;
        }
        Origin origin = call.origin();
        AuditLineBuilder line = begin(keyspaceName, !status.isOk(), clock).text("call", method);
        line.text("user", user(call, request));
        line.text("certificate", origin.commonName()).text("from", origin.address());
        if (managedKeyspace != null) {
            managedKeyspace.describe(line);
        } else if (request != null) {
            AuditSubject.describe(request, call.result().response(), line);
        }
        line.text("result", status.getCode().name().toLowerCase(Locale.ROOT));
        if (!status.isOk() && EtcdError.of(status.getDescription()) != EtcdError.UNMAPPED) {
            line.text("error", String.valueOf(status.getDescription()));
        }
        return line.number("revision", call.result().revision()).finish();
    }

    /** Returns a line that says how many of a store's lines were dropped. */
    static String formatLostCount(String keyspaceName, long lines, Clock clock) {
        return begin(keyspaceName, /* isFailedCall= */ false, clock).number("lost", lines).finish();
    }

    private static AuditLineBuilder begin(String keyspaceName, boolean isFailedCall, Clock clock) {
        return new AuditLineBuilder(isFailedCall)
                .text("ts", TIME.format(Instant.ofEpochMilli(clock.wallMillis())))
                .text("keyspace", keyspaceName);
    }

    private static boolean isReadOnly(@Nullable MessageLite request) {
        return (request instanceof TxnRequest txn && RequestValidator.isReadOnly(txn))
                || (request instanceof AlarmRequest alarm
                        && alarm.getAction() == AlarmRequest.AlarmAction.GET);
    }

    private String user(EndedCall call, @Nullable MessageLite request) {
        if (request instanceof AuthenticateRequest login) {
            // An unknown name is often a password that was typed into the wrong field.
            return userExists.test(login.getName()) ? login.getName() : "";
        }
        return observers.userOf(call);
    }
}
