package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Empty;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ClientCalls;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ServingStateTest {
    @ParameterizedTest
    @CsvSource({"true, NOT_SERVING", "false, SERVING"})
    void stopGrpcServiceOnDefragReportsNotServing(boolean stops, ServingStatus duringDefrag)
            throws Exception {
        ServingState state = new ServingState(stops);
        String name = InProcessServerBuilder.generateName();
        Server server =
                InProcessServerBuilder.forName(name)
                        .directExecutor()
                        .addService(state.service())
                        .build()
                        .start();
        ManagedChannel channel = InProcessChannelBuilder.forName(name).directExecutor().build();
        try {
            state.defragBegun();
            state.defragBegun();
            state.defragEnded();
            assertStatus(channel, duringDefrag);
            state.defragEnded();
            assertStatus(channel, ServingStatus.SERVING);
        } finally {
            channel.shutdownNow();
            server.shutdownNow();
        }
    }

    private static void assertStatus(ManagedChannel channel, ServingStatus expected) {
        HealthCheckRequest all = HealthCheckRequest.getDefaultInstance();
        assertThat(HealthGrpc.newBlockingStub(channel).check(all).getStatus()).isEqualTo(expected);
        var unknown = ProtoUtils.marshaller(Empty.getDefaultInstance());
        var list =
                HealthGrpc.getCheckMethod().toBuilder(unknown, unknown)
                        .setFullMethodName("grpc.health.v1.Health/List")
                        .build();
        Empty response =
                ClientCalls.blockingUnaryCall(
                        channel, list, CallOptions.DEFAULT, Empty.getDefaultInstance());
        // statuses { value { status: ... } }
        assertThat(response.toByteArray())
                .containsExactly(0x0a, 4, 0x12, 2, 0x08, expected.getNumber());
    }
}
