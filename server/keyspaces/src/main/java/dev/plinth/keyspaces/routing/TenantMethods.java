package dev.plinth.keyspaces.routing;

import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.LeaseGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.v3electionpb.ElectionGrpc;
import dev.plinth.api.v3lockpb.LockGrpc;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.ServedMethod;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.health.v1.HealthGrpc;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Lists the gRPC methods that a keyspace serves: those that concern only the keyspace in which they
 * are called. All others are refused, even to the keyspace's root user. So a new service is closed
 * to the clients of keyspaces until somebody lists it here.
 */
final class TenantMethods {
    private static final Set<String> SERVICES =
            Set.of(
                    KVGrpc.SERVICE_NAME,
                    WatchGrpc.SERVICE_NAME,
                    LeaseGrpc.SERVICE_NAME,
                    AuthGrpc.SERVICE_NAME,
                    LockGrpc.SERVICE_NAME,
                    ElectionGrpc.SERVICE_NAME,
                    HealthGrpc.SERVICE_NAME);

    private static final Set<String> METHODS =
            Stream.of(
                            ClusterGrpc.getMemberListMethod(),
                            MaintenanceGrpc.getAlarmMethod(),
                            MaintenanceGrpc.getStatusMethod(),
                            MaintenanceGrpc.getDefragmentMethod(),
                            MaintenanceGrpc.getHashMethod(),
                            MaintenanceGrpc.getHashKVMethod(),
                            MaintenanceGrpc.getSnapshotMethod(),
                            MaintenanceGrpc.getMoveLeaderMethod(),
                            InsightCalls.DU,
                            InsightCalls.TOP,
                            InsightCalls.DOCTOR)
                    .map(MethodDescriptor::getFullMethodName)
                    .collect(Collectors.toUnmodifiableSet());

    private TenantMethods() {}

    /** Returns the method itself if it is listed, and otherwise one that refuses every call. */
    static ServedMethod guard(ServedMethod method) {
        MethodDescriptor<?, ?> descriptor = method.descriptor();
        if (SERVICES.contains(String.valueOf(descriptor.getServiceName()))
                || METHODS.contains(descriptor.getFullMethodName())) {
            return method;
        }
        Status status =
                Status.PERMISSION_DENIED.withDescription(
                        "etcdserver: plinth: "
                                + descriptor.getBareMethodName()
                                + " is not available in a keyspace; it concerns the whole"
                                + " cluster, whose operator calls it on the main store");
        return new ServedMethod(
                descriptor,
                call -> {
                    call.close(status);
                    return Call.Listener.NONE;
                });
    }
}
