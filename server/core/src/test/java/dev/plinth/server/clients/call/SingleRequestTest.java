package dev.plinth.server.clients.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.testing.QuietLog;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

final class SingleRequestTest {
    private final Client client = Client.local(FakeCall.ORIGIN, null);
    private final List<Runnable> pool = new ArrayList<>();
    private int started;

    private FakeCall start(Executor executor) {
        FakeCall call = new FakeCall(KVGrpc.getCompactMethod(), Headers.NONE, client);
        call.start(
                new SimpleHandler<>(
                        MemoryBudget.unbounded(),
                        QuietLog.create(),
                        executor,
                        RequestDecoder.of(KVGrpc.getCompactMethod()),
                        (_, _) -> started++),
                new byte[0]);
        return call;
    }

    @Test
    void cancelledCallsThatWaitForTheExecutorAreBounded() {
        for (int i = 0; i <= SingleRequest.ABANDONED_BYTES_MAX / SingleRequest.CALL_BYTES; i++) {
            start(pool::add).cancel();
        }
        assertThat(start(pool::add).end().getDescription())
                .isEqualTo("etcdserver: too many requests");
        pool.forEach(Runnable::run);
        assertThat(started).isZero();
        assertThat(start(Runnable::run).hasEnded()).isFalse();
        assertThat(started).isOne();
    }

    @Test
    void stoppedExecutorRefusesNewCalls() {
        FakeCall call =
                start(_ -> {
                    throw new RejectedExecutionException();
                });
        assertThat(call.end().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        call.listener.onEnded();
        assertThat(client.abandonedBytes()).hasValue(0);
    }
}
