package dev.plinth.server.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.mvcc.usage.PrefixLevels;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.call.SlowCalls;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.Clock;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** The time for which a call is held back, on its way from the call to the rows of {@code top}. */
class WaitingTrafficTest {
    private long now = 1000;
    private final Clock clock = TestClock.ofNanos(() -> now);
    private final CallObservers observers = new CallObservers(_ -> "", QuietLog.create());
    private final UnaryCall.Shared shared =
            new UnaryCall.Shared(
                    new FakeMember(),
                    new SlowCalls(clock, Long.MAX_VALUE, new Metrics(), QuietLog.create()),
                    observers,
                    MemoryBudget.unbounded());

    /** A call that takes 5 ns after its wait. */
    private void call(String user, long waitNanos) {
        UnaryCall call =
                new UnaryCall(new FakeCall(KVGrpc.getPutMethod()), shared, null) {
                    @Override
                    protected void run() {
                        now += 5;
                        respond(1, ResponseBody.EMPTY);
                    }

                    @Override
                    public void resume() {
                        run();
                    }
                };
        call.recordRequest(PutRequest.getDefaultInstance());
        call.recordUser(user);
        call.reader().onMessage(new byte[0], 0, 0);
        if (waitNanos == 0) {
            call.reader().onHalfClose();
        } else {
            call.permit().suspend();
            now += waitNanos;
            call.permit().resumeLater();
        }
    }

    @Test
    void rowsTellWhoWaitedAndAddUpOverMembers() {
        TrafficRecorder recorder =
                new TrafficRecorder(
                        observers,
                        new PrefixLevels(new byte[0], 1),
                        "",
                        clock,
                        new Random(1)::nextInt);
        observers.add(recorder);
        call("hog", 100);
        call("hog", 200);
        call("polite", 0);

        TrafficReport report =
                InsightCalls.decode(
                        InsightCalls.encode(recorder.finish("m", 10)), TrafficReport.class);
        assertThat(report.users())
                .extracting(TrafficRow::name, TrafficRow::nanos, TrafficRow::waitedNanos)
                .containsExactly(tuple("hog", 310L, 300L), tuple("polite", 5L, 0L));
        assertThat(report.total().waitedNanos()).isEqualTo(300);
        assertThat(report.plus(report).users().getFirst().waitedNanos()).isEqualTo(600);
    }
}
