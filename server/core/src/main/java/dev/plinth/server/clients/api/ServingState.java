package dev.plinth.server.clients.api;

import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import dev.plinth.server.replication.member.LocalMember;
import io.grpc.MethodDescriptor;
import io.grpc.ServerServiceDefinition;
import io.grpc.health.v1.HealthCheckResponse;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.protobuf.services.HealthStatusManager;
import io.grpc.stub.ServerCalls;

/**
 * The status in gRPC's health service. If the feature gate StopGRPCServiceOnDefrag is on, it
 * reports "not serving" during a defragmentation, so that clients switch to another member. It also
 * does while a damaged page stops this member's writes, unless there is no other one. Thread-safe.
 */
final class ServingState {
    /** Reports "serving" from the start, because the port only opens when the member is ready. */
    private final HealthStatusManager health = new HealthStatusManager();

    private final boolean stopsOnDefrag;
    private int running;
    private boolean isDamaged;

    ServingState(boolean stopsOnDefrag) {
        this.stopsOnDefrag = stopsOnDefrag;
    }

    /** The service, including the method {@code List}, which grpc-java lacks. */
    ServerServiceDefinition service() {
        var service = ServerServiceDefinition.builder(HealthGrpc.SERVICE_NAME);
        health.getHealthService().bindService().getMethods().forEach(service::addMethod);
        var messages = ProtoUtils.marshaller(BytesValue.getDefaultInstance());
        return service.addMethod(
                        MethodDescriptor.newBuilder(messages, messages)
                                .setType(MethodDescriptor.MethodType.UNARY)
                                .setFullMethodName(HealthGrpc.SERVICE_NAME + "/List")
                                .build(),
                        ServerCalls.asyncUnaryCall((_, response) -> {
                            response.onNext(list());
                            response.onCompleted();
                        }))
                .build();
    }

    /**
     * A {@code HealthListResponse}, whose map has only the empty name of the whole server. A map's
     * entry is encoded like an {@link Any}: a string, and a message.
     */
    private BytesValue list() {
        ByteString status =
                HealthCheckResponse.newBuilder().setStatus(status()).build().toByteString();
        return BytesValue.of(Any.newBuilder().setValue(status).build().toByteString());
    }

    synchronized void defragBegun() {
        running++;
        tell();
    }

    synchronized void defragEnded() {
        running--;
        tell();
    }

    /** Call this from time to time. */
    synchronized void look(LocalMember member) {
        isDamaged = member.damage() != null && member.members().size() > 1;
        tell();
    }

    private void tell() {
        health.setStatus(HealthStatusManager.SERVICE_NAME_ALL_SERVICES, status());
    }

    private synchronized ServingStatus status() {
        boolean isStopped = isDamaged || (stopsOnDefrag && running > 0);
        return isStopped ? ServingStatus.NOT_SERVING : ServingStatus.SERVING;
    }
}
