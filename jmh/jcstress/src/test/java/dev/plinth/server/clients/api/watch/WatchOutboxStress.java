package dev.plinth.server.clients.api.watch;

import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.clients.api.RecordedCall;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.fair.DeliveryJob;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.observability.Metrics;
import dev.plinth.walio.io.SystemClock;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.Expect;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.I_Result;

/**
 * Two threads add messages, and either may become the sender. All messages must be sent, by only
 * one sender at a time. Otherwise the plain counter would miss some.
 */
@JCStressTest
@Outcome(id = "4", expect = Expect.ACCEPTABLE)
@Outcome(expect = Expect.FORBIDDEN, desc = "a message waits for ever, or two threads send at once")
@State
public class WatchOutboxStress {
    private final RecordedCall call = new RecordedCall();

    @SuppressWarnings("NullAway") // Only watchers of previous values need the store.
    private final WatchOutbox outbox =
            new WatchOutbox(
                    call,
                    RecordedCall.MEMBER,
                    null,
                    1 << 20,
                    Runnable::run,
                    new DeliveryJob(Runnable::run, null),
                    MemoryBudget.unbounded(),
                    ClientPolicy.UNLIMITED,
                    null,
                    new WatchSendTimes(new Metrics(), new SystemClock()),
                    () -> {},
                    status -> {
                        throw new AssertionError(status);
                    });

    private void answerTwice() {
        for (int i = 0; i < 2; i++) {
            outbox.offerResponse(1, WatchResponse.getDefaultInstance());
            outbox.wake();
        }
    }

    /** One thread. */
    @Actor
    public void one() {
        answerTwice();
    }

    /** Another. */
    @Actor
    public void two() {
        answerTwice();
    }

    /** What was sent. */
    @Arbiter
    public void end(I_Result result) {
        result.r1 = call.messages;
    }
}
