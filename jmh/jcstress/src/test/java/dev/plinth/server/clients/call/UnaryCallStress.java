package dev.plinth.server.clients.call;

import dev.plinth.server.clients.api.RecordedCall;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.state.result.ResponseBody;
import io.grpc.Status;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.Expect;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.II_Result;

/**
 * The response and the deadline of a call arrive at the same time. Exactly one of them must end the
 * call. The numbers count messages and ends.
 */
@JCStressTest
@Outcome(
        id = {"1, 1", "0, 1"},
        expect = Expect.ACCEPTABLE)
@Outcome(expect = Expect.FORBIDDEN, desc = "the call is ended twice, or never")
@State
public class UnaryCallStress {
    private final RecordedCall recorded = new RecordedCall();

    private final UnaryCall call = recorded.unary(MemoryBudget.unbounded());

    /** The response. */
    @Actor
    public void respond() {
        call.respond(EncodedResponse.withoutHeader(ResponseBody.EMPTY));
    }

    /** The deadline. */
    @Actor
    public void fail() {
        call.fail(Status.UNAVAILABLE);
    }

    /** What the client received. */
    @Arbiter
    public void end(II_Result result) {
        result.r1 = recorded.messages;
        result.r2 = recorded.ends;
    }
}
