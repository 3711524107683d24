package dev.plinth.server.agent;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.PriorityQueue;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class TimerBudgetTest {
    private static final long MILLI = 1_000_000;
    private static final long TICK = 100 * MILLI;

    @ParameterizedTest
    @CsvSource({"1, 100", "100, 100", "200, 200", "450, 450", "1000, 500"})
    void intervalGrowsWithTheGroupsUpToHalfOfTheElectionTimeout(int groups, long millis) {
        TimerBudget budget = TimerBudget.ofTicks(100, TICK, 10 * TICK, 0);
        PriorityQueue<Long> ticks = new PriorityQueue<>();
        for (int i = 0; i < groups; i++) {
            ticks.add(0L);
        }
        long now = 0;
        for (int i = 0; i < 10 * groups; i++) {
            now = ticks.remove();
            long interval = TICK + budget.reserve(now + TICK);
            assertThat(interval).isLessThanOrEqualTo(millis * MILLI);
            if (i >= 9 * groups) {
                assertThat(interval).isEqualTo(millis * MILLI);
            }
            ticks.add(now + interval);
        }
        assertThat(budget.reserve(now + 6 * TICK)).as("the delay after a pause").isZero();
    }
}
