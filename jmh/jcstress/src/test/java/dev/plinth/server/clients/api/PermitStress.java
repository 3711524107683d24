package dev.plinth.server.clients.api;

import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.UnaryCall;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.Expect;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.JJ_Result;

/**
 * A call ends while its request arrives and its response is charged. Nothing may stay charged, and
 * nothing may be released twice. The numbers are the bytes still charged for requests and for
 * responses.
 */
@JCStressTest
@Outcome(id = "0, 0", expect = Expect.ACCEPTABLE)
@Outcome(expect = Expect.FORBIDDEN, desc = "memory is lost, or there is too much of it")
@State
public class PermitStress {
    private static final int BYTES = 5000;

    private final MemoryBudget memory = new MemoryBudget(1 << 20);
    private final ArrivingRequest received = new ArrivingRequest(memory, null);
    private final UnaryCall call = new RecordedCall().unary(memory);

    /** The call's work. */
    @Actor
    public void work() {
        received.received(BYTES);
        received.received(BYTES);
        var _ = call.permit().reserveOrWait(BYTES, () -> {});
        var _ = call.permit().reserveOrWait(2 * BYTES, () -> {});
        call.permit().shrinkResponseTo(BYTES);
    }

    /** The end of the call. */
    @Actor
    public void end() {
        received.releaseAll();
        call.permit().close();
    }

    /** Bytes that are still charged. */
    @Arbiter
    public void left(JJ_Result result) {
        result.r1 = memory.chargedBytes(Use.REQUESTS);
        result.r2 = memory.chargedBytes(Use.READS);
    }
}
