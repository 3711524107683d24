package dev.plinth.keyspaces.admin;

import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.SnapshotResponse;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.api.maintenance.SnapshotStream;
import io.grpc.MethodDescriptor;

/**
 * The methods of the service {@code plinth.Keyspaces}. They take and return JSON documents, like
 * the {@link InsightCalls}. Only the main store serves them, and only to its root.
 *
 * <p>There are few methods, because each method adds twenty series to the metrics of every cluster.
 */
public final class KeyspaceCalls {
    public static final String SERVICE = "plinth.Keyspaces";

    /**
     * The message of the status {@code UNAVAILABLE} when the main store has no quorum. The member
     * has then not begun the change.
     */
    public static final String NO_QUORUM =
            "the main store has no quorum, so no keyspace can be changed";

    /**
     * If a snapshot does not fit on the disk, the error message contains these words. Callers
     * recognize the error by them.
     */
    public static final String NO_ROOM = "must stay free";

    /** Takes a {@link MemberReport.Request}, and returns a {@link MemberReport}. */
    public static final MethodDescriptor<StringValue, StringValue> REPORT = method("Report");

    /** Takes a {@link ChangeRequest}, and returns the {@link Outcome} that it would have here. */
    public static final MethodDescriptor<StringValue, StringValue> CHECK = method("Check");

    /** Takes a {@link ChangeRequest}, and returns its {@link Outcome} when it is complete. */
    public static final MethodDescriptor<StringValue, StringValue> CHANGE = method("Change");

    /** Takes a {@link Transfer}, and returns a {@link Transfer.Progress}. */
    public static final MethodDescriptor<StringValue, StringValue> TRANSFER = method("Transfer");

    /**
     * Takes a {@link SnapshotRequest}, and streams the keyspace's snapshot. {@link SnapshotStream}
     * describes the responses.
     */
    public static final MethodDescriptor<StringValue, SnapshotResponse> SNAPSHOT =
            MaintenanceGrpc.getSnapshotMethod().toBuilder(
                            InsightCalls.DU.getRequestMarshaller(),
                            MaintenanceGrpc.getSnapshotMethod().getResponseMarshaller())
                    .setFullMethodName(MethodDescriptor.generateFullMethodName(SERVICE, "Snapshot"))
                    .setSchemaDescriptor(null)
                    .build();

    /** Takes a {@link ForwardRequest}, and returns the response of the forwarded call. */
    public static final MethodDescriptor<StringValue, StringValue> FORWARD = method("Forward");

    /**
     * One of the {@link InsightCalls}, such as {@code du} or {@code doctor}, for this member's
     * replica of a keyspace.
     *
     * @param action the method's name, without the service
     * @param request the call's request, in JSON
     */
    public record ForwardRequest(String keyspace, String action, String request) {}

    /** Asks for a snapshot of the keyspace with this name. */
    public record SnapshotRequest(String keyspace) {}

    private KeyspaceCalls() {}

    /**
     * Describes a unary method with JSON documents, by copying one such method under a new name.
     */
    private static MethodDescriptor<StringValue, StringValue> method(String name) {
        return InsightCalls.DU.toBuilder()
                .setFullMethodName(MethodDescriptor.generateFullMethodName(SERVICE, name))
                .build();
    }
}
