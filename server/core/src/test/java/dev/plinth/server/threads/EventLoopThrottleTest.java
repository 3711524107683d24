package dev.plinth.server.threads;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;

final class EventLoopThrottleTest {
    private static final long NANOS_PER_EXTRA = 1000;

    private final Queue<Runnable> rounds = new ArrayDeque<>();
    private final List<Integer> done = new ArrayList<>();
    private long nowNanos;
    private final EventLoopThrottle turns =
            new EventLoopThrottle(2, NANOS_PER_EXTRA, () -> nowNanos);

    private final ScheduledThreadPoolExecutor loop =
            new ScheduledThreadPoolExecutor(0) {
                @Override
                @SuppressWarnings("NullAway") // nobody uses the result
                public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
                    rounds.add(task);
                    return null;
                }
            };

    private void arrive(int... steps) {
        for (int step : steps) {
            if (turns.admitOrQueue(loop, () -> done.add(step))) {
                done.add(step);
            }
        }
    }

    @Test
    void eachRoundTakesAFewInTheirOrder() {
        arrive(1, 2, 3, 4, 5);
        assertThat(done).containsExactly(1, 2);
        rounds.remove().run();
        arrive(6);
        assertThat(done).containsExactly(1, 2, 3, 4);
        rounds.remove().run();
        rounds.remove().run();
        assertThat(rounds).isEmpty();
        arrive(7);
        assertThat(done).containsExactly(1, 2, 3, 4, 5, 6, 7);
    }

    @Test
    void longRoundAllowsMoreButSavesNothingUp() {
        arrive(1, 2, 3, 4, 5, 6);
        nowNanos += 100 * NANOS_PER_EXTRA;
        rounds.remove().run();
        assertThat(done).hasSize(6);
        arrive(7, 8, 9);
        assertThat(done).hasSize(8);
    }

    @Test
    void closedConnectionsTakeNoTurns() {
        arrive(1, 2);
        for (int i = 0; i < 10; i++) {
            assertThat(turns.admitOrQueue(loop, () -> false)).isFalse();
        }
        arrive(3, 4);
        rounds.remove().run();
        assertThat(done).containsExactly(1, 2, 3, 4);
    }

    @Test
    void lineGoesOnAfterAStepHasFailed() {
        arrive(1, 2);
        BooleanSupplier failing =
                () -> {
                    throw new IllegalStateException();
                };
        assertThat(turns.admitOrQueue(loop, failing)).isFalse();
        arrive(3);
        assertThatThrownBy(rounds.remove()::run).isInstanceOf(IllegalStateException.class);
        rounds.remove().run();
        assertThat(done).containsExactly(1, 2, 3);
    }
}
