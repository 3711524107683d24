package dev.plinth.server.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.StringValue;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.call.UnaryHandler;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class InsightServiceTest {
    private static FakeCall start(UnaryHandler.Method<StringValue> method) throws Exception {
        FakeCall call = new FakeCall(InsightCalls.DU);
        method.start(StringValue.of("{}"), call.unary());
        return call;
    }

    @Test
    void fourCallsOfEachKindRunAtATime(@TempDir Path folder) throws Exception {
        Queue<Runnable> running = new ArrayDeque<>();
        try (ServiceSurroundings around =
                new ServiceSurroundings(folder, MemoryBudget.unbounded(), running::add)) {
            InsightService service = new InsightService(around.context, /* slowCalls= */ null);
            List<UnaryHandler.Method<StringValue>> methods =
                    List.of(service::du, service::top, service::doctor);
            for (UnaryHandler.Method<StringValue> method : methods) {
                for (int i = 0; i < 4; i++) {
                    assertThat(start(method).hasEnded()).isFalse();
                }
                assertThat(start(method).end().getDescription())
                        .startsWith("4 such calls are already running");
            }
            running.remove().run();
            assertThat(start(service::du).hasEnded()).as("after one has ended").isFalse();
        }
    }
}
