package dev.plinth.server.clients.api.kv;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.call.OpenCallCharge;
import dev.plinth.server.clients.call.RequestReader;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.local.LocalCall;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.LimitedCalls;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The gateway asks for a turn before it reads a large body. */
final class EarlyTurnTest {
    private static final class Busy extends RequestReader {
        Busy(Call call) {
            super(call, MemoryBudget.unbounded());
        }

        @Override
        protected boolean takeEarlyTurnOrWait(int length) {
            return false;
        }

        @Override
        protected void resume() {}

        @Override
        protected void received(byte[] array, int offset, int length) {}
    }

    private static final class Deaf implements LocalCall.Caller {
        @Override
        public void response(EncodedResponse response) {}

        @Override
        public void closed(Status status) {}
    }

    @Test
    void bodyForAKeyspaceWaitsForItsTurn(@TempDir Path folder) {
        try (var around =
                new ServiceSurroundings(folder, MemoryBudget.unbounded(), Runnable::run)) {
            ServedMethod put =
                    OpenCallCharge.wrap(
                            new ServedMethod(KVGrpc.getPutMethod(), Busy::new),
                            new LimitedCalls(1 << 20),
                            around.callers,
                            null);
            MethodTable methods = new MethodTable(List.of(put), _ -> Meter.NONE, 1 << 20);
            LocalCall call =
                    new LocalServices(methods, around.timer)
                            .call(
                                    KVGrpc.getPutMethod(),
                                    Headers.NONE,
                                    Client.local(FakeCall.ORIGIN, null),
                                    null,
                                    Runnable::run,
                                    new Deaf());
            assertThat(call.takeEarlyTurnOrWait(1 << 20, () -> {})).isFalse();
        }
    }
}
