package dev.plinth.server.clients.api.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.mvcc.watch.SomeEvents;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.clients.fair.DeliveryJob;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import java.util.ArrayDeque;
import org.junit.jupiter.api.Test;

/** Tests a watch stream whose client sends requests but does not read the responses. */
@SuppressWarnings("NullAway") // answers do not use the store
class WatchOutboxTest {
    private static final int FLOOD = 100_000;
    private static final int BUDGET_BYTES = 4096;

    private int resumed;
    private final ArrayDeque<Runnable> pool = new ArrayDeque<>();
    private final FakeCall call = new FakeCall(WatchGrpc.getWatchMethod());
    private final WatchOutbox outbox =
            new WatchOutbox(
                    call,
                    new FakeMember(),
                    null,
                    1 << 20,
                    Runnable::run,
                    new DeliveryJob(pool::add, null),
                    new MemoryBudget(BUDGET_BYTES),
                    ClientPolicy.UNLIMITED,
                    QuietLog.create(),
                    new WatchSendTimes(new Metrics(), TestClock.STOPPED),
                    () -> resumed++,
                    status -> {
                        throw new AssertionError(status);
                    });

    /** The client takes nothing at first, and the server has asked for one request. */
    WatchOutboxTest() {
        call.isReady = false;
        call.requests = 1;
    }

    /** Sends requests as long as the server reads them, and returns their number. */
    private int respondToWhatIsRead(int already) {
        int answered = already;
        while (answered < call.requests && answered < FLOOD) {
            outbox.offerResponse(1, WatchResponse.getDefaultInstance());
            outbox.wake();
            outbox.readNextRequest();
            answered++;
        }
        return answered;
    }

    @Test
    void requestsAreNotReadWhileAnswersWait() {
        int answered = respondToWhatIsRead(0);
        assertThat(answered).isLessThan(1000);
        assertThat(outbox.hasRoom()).as("room for progress notifications").isFalse();

        call.isReady = true;
        outbox.wake();
        assertThat(call.sent).isEqualTo(answered);
        assertThat(respondToWhatIsRead(answered)).isEqualTo(FLOOD);
        assertThat(call.sent).isEqualTo(FLOOD);
    }

    @Test
    void loopSendsShortEventsAndLeavesLongOnesToThePoolInOrder() {
        call.isReady = true;
        WatchOutbox.WatcherOptions plain = new WatchOutbox.WatcherOptions(false, false);
        assertThat(outbox.offerEvents(0, plain, SomeEvents.deletion(10), 1)).isTrue();
        outbox.wake();
        assertThat(call.sent).isOne();
        assertThat(pool).isEmpty();

        WatchEvents large = SomeEvents.deletion(WatchOutbox.TURN_BYTES_MAX);
        assertThat(outbox.offerEvents(0, plain, large, 2)).isTrue();
        outbox.wake();
        outbox.offerProgress(2, WatchResponse.getDefaultInstance());
        outbox.wake();
        assertThat(call.sent).as("nothing overtakes the long event").isOne();
        pool.remove().run();
        assertThat(call.sent).isEqualTo(3);
        assertThat(pool).isEmpty();

        assertThat(outbox.offerEvents(0, plain, SomeEvents.deletion(10), 3)).isTrue();
        outbox.wake();
        assertThat(call.sent).as("back on the loop").isEqualTo(4);
    }

    @Test
    void afterAPauseOnlyEventsInBulkNeedThePool() {
        WatchOutbox.WatcherOptions plain = new WatchOutbox.WatcherOptions(false, false);
        assertThat(outbox.offerEvents(0, plain, SomeEvents.deletion(10), 1)).isTrue();
        call.isReady = true;
        outbox.onCallReady();
        assertThat(call.sent).isOne();
        assertThat(pool).isEmpty();

        assertThat(outbox.offerEvents(0, plain, SomeEvents.inBulk(), 2)).isTrue();
        outbox.onCallReady();
        assertThat(call.sent).isOne();
        pool.remove().run();
        assertThat(call.sent).isEqualTo(2);
    }

    @Test
    void stalledStreamTakesNoEventBeyondTheBudgetUntilItCanSend() {
        WatchEvents large = SomeEvents.deletion(BUDGET_BYTES);
        WatchOutbox.WatcherOptions plain = new WatchOutbox.WatcherOptions(false, false);
        assertThat(outbox.offerEvents(0, plain, large, 1)).isFalse();
        outbox.wake();
        assertThat(resumed).isZero();

        call.isReady = true;
        outbox.wake();
        assertThat(resumed).isOne();
        assertThat(outbox.offerEvents(0, plain, large, 1)).isTrue();
        outbox.wake();
        assertThat(call.sent).isOne();
    }
}
