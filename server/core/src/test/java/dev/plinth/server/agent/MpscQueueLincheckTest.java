package dev.plinth.server.agent;

import dev.plinth.walio.peers.Sizes;
import org.jetbrains.lincheck.datastructures.IntGen;
import org.jetbrains.lincheck.datastructures.ModelCheckingOptions;
import org.jetbrains.lincheck.datastructures.Operation;
import org.jetbrains.lincheck.datastructures.Param;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Checks in many interleavings of a few operations that the queue is linearizable with one producer
 * and one consumer. With two producers it is not, by design: the consumer stops at a slot that is
 * claimed but not filled yet, even if a later one is filled. The jcstress test covers two
 * producers. {@code -Dlincheck.iterations} sets the number of scenarios.
 */
@Param(name = "element", gen = IntGen.class, conf = "1:9")
@Tag("lincheck")
@EnabledIfSystemProperty(named = Sizes.FULL, matches = "true")
public class MpscQueueLincheckTest {
    private static final int ITERATIONS = Integer.getInteger("lincheck.iterations", 2);

    private final MpscQueue<Integer> queue = new MpscQueue<>(2);

    /** The producer. */
    @Operation(nonParallelGroup = "producer")
    public boolean offer(@Param(name = "element") int element) {
        return queue.offer(element);
    }

    /** The consumer. */
    @Operation(nonParallelGroup = "consumer")
    public @Nullable Integer poll() {
        return queue.poll();
    }

    /**
     * The queue is only linearizable if no thread but the consumer asks this. While the consumer
     * takes an element, another thread could see an empty queue although a second element waits.
     */
    @Operation(nonParallelGroup = "consumer")
    public boolean isEmpty() {
        return queue.isEmpty();
    }

    @Test
    void isLinearizable() {
        new ModelCheckingOptions()
                .iterations(ITERATIONS)
                .invocationsPerIteration(200)
                .threads(2)
                .actorsPerThread(3)
                .check(MpscQueueLincheckTest.class);
    }
}
