package dev.plinth.server.audit;

import com.google.gson.JsonParseException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.StringValue;
import dev.plinth.server.clients.api.InsightCalls;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The fields that the audit log takes from a request to the service {@code plinth.Keyspaces}, which
 * manages keyspaces. Such a request is a JSON document, and the record's components are named after
 * its fields.
 */
record KeyspaceSubject(
        @Nullable String action,
        @Nullable String keyspace,
        @Nullable Settings settings,
        boolean force) {
    record Settings(@Nullable Address address, long quotaBytes) {}

    record Address(
            int port, @Nullable List<String> serverNames, @Nullable List<String> clientNames) {}

    /** Decodes a request. Returns null for other services, and for a malformed request. */
    static @Nullable KeyspaceSubject of(String method, @Nullable MessageLite request) {
        if (!(request instanceof StringValue document && method.startsWith("plinth.Keyspaces/"))) {
            return null;
        }
        try {
            KeyspaceSubject subject = InsightCalls.decode(document, KeyspaceSubject.class);
            if (method.endsWith("/Snapshot")) {
                // Without an action, the line would look like that of a tenant's own snapshot.
                return new KeyspaceSubject(
                        "DOWNLOAD", subject.keyspace, /* settings= */ null, /* force= */ false);
            }
            // The audit log skips requests whose action transfers a piece. Only the method Transfer
            // has such actions, and other methods ignore them. So remove the action there, or a
            // client could use it to hide a call from the log.
            return subject.transfersPiece() && !method.endsWith("/Transfer")
                    ? new KeyspaceSubject(
                            /* action= */ null, subject.keyspace, subject.settings, subject.force)
                    : subject;
        } catch (JsonParseException | IllegalArgumentException _) {
            return null;
        }
    }

    /**
     * Whether the request moves one piece of a snapshot. A snapshot has thousands of pieces, so the
     * audit log records only the beginning of its transfer.
     */
    boolean transfersPiece() {
        return "WRITE_PIECE".equals(action) || "READ_PIECE".equals(action);
    }

    void describe(AuditLineBuilder line) {
        line.text("action", Objects.requireNonNullElse(action, ""))
                .text("keyspace", Objects.requireNonNullElse(keyspace, ""));
        Address address = settings == null ? null : settings.address();
        if (settings != null && address != null) {
            line.number("port", address.port())
                    .text("server_names", joined(address.serverNames()))
                    .text("client_names", joined(address.clientNames()))
                    .number("quota", settings.quotaBytes());
        }
        if (force) {
            line.flag("force", true);
        }
    }

    private static String joined(@Nullable List<String> names) {
        return names == null ? "" : String.join(",", names);
    }
}
