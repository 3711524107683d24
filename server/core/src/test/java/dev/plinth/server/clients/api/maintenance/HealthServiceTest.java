package dev.plinth.server.clients.api.maintenance;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.testing.QuietLog;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.grpc.health.v1.HealthGrpc;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HealthServiceTest {
    @ParameterizedTest
    @CsvSource({"true, NOT_SERVING", "false, SERVING"})
    void stopGrpcServiceOnDefragReportsNotServing(boolean stops, ServingStatus duringDefrag)
            throws Exception {
        HealthService state = new HealthService(stops);
        MethodTable methods =
                new MethodTable(
                        state.methods(MemoryBudget.unbounded(), QuietLog.create()),
                        _ -> Meter.NONE,
                        100);
        List<byte[]> watched = responses(methods, "Watch");

        state.defragBegun();
        state.defragBegun();
        state.defragEnded();
        assertStatus(methods, duringDefrag);
        state.defragEnded();
        assertStatus(methods, ServingStatus.SERVING);
        assertThat(watched.stream().map(bytes -> (int) bytes[1]))
                .containsExactlyElementsOf(stops ? List.of(1, 2, 1) : List.of(1));
    }

    private static List<byte[]> responses(MethodTable methods, String name) {
        FakeCall call =
                new FakeCall(
                        HealthGrpc.getCheckMethod().toBuilder()
                                .setFullMethodName("grpc.health.v1.Health/" + name)
                                .build());
        List<byte[]> responses = new ArrayList<>();
        call.receiver =
                response -> {
                    responses.add(new byte[response.size()]);
                    response.writeTo(responses.getLast(), 0);
                };
        call.start(requireNonNull(methods.find(call.method())).handler(), new byte[0]);
        return responses;
    }

    private static void assertStatus(MethodTable methods, ServingStatus expected) {
        assertThat(responses(methods, "Check").getFirst())
                .containsExactly(0x08, expected.getNumber());
        // statuses { value { status: ... } }
        assertThat(responses(methods, "List").getFirst())
                .containsExactly(0x0a, 4, 0x12, 2, 0x08, expected.getNumber());
    }
}
