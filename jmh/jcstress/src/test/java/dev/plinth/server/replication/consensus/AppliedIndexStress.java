package dev.plinth.server.replication.consensus;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicInteger;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.Expect;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.II_Result;

/**
 * A reader waits for an index while the apply loop reaches it. The first number counts how often
 * the wait ended. The second is the entry's effect as the reader saw it.
 */
@JCStressTest
@Outcome(id = "1, 7", expect = Expect.ACCEPTABLE)
@Outcome(expect = Expect.FORBIDDEN, desc = "the wait is lost, ends twice, or before the effect")
@State
public class AppliedIndexStress {
    private final AppliedIndex applied = new AppliedIndex();
    private final AtomicInteger passes = new AtomicInteger();
    private int effect;
    private int seen;

    /** The apply loop. */
    @Actor
    public void apply() {
        effect = 7;
        applied.advance(1);
    }

    /** A read. */
    @Actor
    public void read() {
        applied.whenReached(
                1,
                Long.MAX_VALUE,
                EtcdError.TIMEOUT,
                new BarrierCallback() {
                    @Override
                    public void passed() {
                        seen = effect;
                        passes.incrementAndGet();
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        passes.addAndGet(10);
                    }
                });
    }

    /** The result. */
    @Arbiter
    public void end(II_Result result) {
        result.r1 = passes.get();
        result.r2 = seen;
    }
}
