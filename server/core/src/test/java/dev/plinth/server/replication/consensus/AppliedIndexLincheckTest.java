package dev.plinth.server.replication.consensus;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.peers.Sizes;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import org.jetbrains.lincheck.datastructures.ModelCheckingOptions;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Validate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Runs the apply loop, readers that wait for its next index, and the timer in many interleavings of
 * a few operations. A reader must be released exactly once, when its index has been reached.
 */
@Tag("lincheck")
@EnabledIfSystemProperty(named = Sizes.FULL, matches = "true")
public class AppliedIndexLincheckTest {
    private static final int ITERATIONS = Integer.getInteger("lincheck.iterations", 2);
    private static final long NEVER = Long.MAX_VALUE;

    private final AppliedIndex applied = new AppliedIndex();
    private final AtomicInteger waits = new AtomicInteger();
    private final AtomicInteger ends = new AtomicInteger();
    private final AtomicInteger wrongEnds = new AtomicInteger();

    /** For each index, the number of readers that still wait for it. */
    private final AtomicIntegerArray waiting = new AtomicIntegerArray(16);

    private long reached;

    /** The apply loop. */
    @Operation(nonParallelGroup = "apply")
    public void advance() {
        reached++;
        applied.advance(reached);
    }

    /** A reader. */
    @Operation
    public void await() {
        long index = applied.get() + 1;
        waits.incrementAndGet();
        waiting.incrementAndGet((int) index);
        applied.whenReached(
                index,
                NEVER,
                EtcdError.TIMEOUT,
                new BarrierCallback() {
                    @Override
                    public void passed() {
                        ends.incrementAndGet();
                        waiting.decrementAndGet((int) index);
                        if (applied.get() < index) {
                            wrongEnds.incrementAndGet();
                        }
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        wrongEnds.incrementAndGet();
                    }
                });
    }

    /** The timer, before any deadline. */
    @Operation
    public void expire() {
        applied.expire(0);
    }

    /** Also applies one more index, which must release the remaining readers. */
    @Validate
    public void allHavePassedOnce() {
        for (int index = 0; index <= applied.get(); index++) {
            if (waiting.get(index) != 0) {
                throw new IllegalStateException("a reader still waits for index " + index);
            }
        }
        reached++;
        applied.advance(reached);
        if (ends.get() != waits.get() || wrongEnds.get() != 0) {
            throw new IllegalStateException(
                    waits + " waits, " + ends + " ends, " + wrongEnds + " wrong ones");
        }
    }

    @Test
    void everyReaderIsReleasedOnceAndNotTooEarly() {
        new ModelCheckingOptions()
                .iterations(ITERATIONS)
                .invocationsPerIteration(200)
                .threads(2)
                .actorsPerThread(3)
                .check(AppliedIndexLincheckTest.class);
    }
}
