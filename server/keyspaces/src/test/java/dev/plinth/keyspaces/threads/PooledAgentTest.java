package dev.plinth.keyspaces.threads;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.agent.TimerBudget;
import dev.plinth.server.testing.TestClock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class PooledAgentTest implements AgentRunner {
    private static final long MILLI = 1_000_000;

    private final TimerBudget budget =
            new TimerBudget(1, 1000 * MILLI, PooledAgent.LATE_NANOS_MAX, 0);
    private final List<Long> alarmMillis = new ArrayList<>();
    private int turns;

    /** Notes each alarm, and never rings. */
    private final ScheduledThreadPoolExecutor alarms =
            new ScheduledThreadPoolExecutor(1) {
                @Override
                public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
                    alarmMillis.add(unit.toMillis(delay));
                    return super.schedule(task, 1, TimeUnit.DAYS);
                }
            };

    @Override
    public Driver newDriver(Agent agent, Work work) {
        return new PooledAgent(
                agent, this, Runnable::run, Runnable::run, alarms, budget, TestClock.STOPPED);
    }

    @Override
    public void agentFailed(String name, Throwable cause) {
        throw new AssertionError(cause);
    }

    @AfterEach
    void stop() {
        alarms.shutdownNow();
    }

    private Driver start(long pauseMillis, boolean mayBeLate) {
        Agent agent =
                new Agent() {
                    @Override
                    public String name() {
                        return "agent";
                    }

                    @Override
                    public int doWork() {
                        turns++;
                        return 0;
                    }

                    @Override
                    public long idleNanosMax() {
                        return pauseMillis * MILLI;
                    }

                    @Override
                    public boolean mayBeLate() {
                        return mayBeLate;
                    }
                };
        Driver driver = newDriver(agent, Work.COMMIT);
        driver.start();
        return driver;
    }

    @Test
    void onlyAgentsThatMayBeLateWaitForTheBudgetAndNotForEver() {
        for (int i = 0; i < 7; i++) {
            var _ = start(100, /* mayBeLate= */ true);
        }
        var _ = start(100, /* mayBeLate= */ false);
        assertThat(alarmMillis)
                .containsExactly(100L, 100L, 1000L, 2000L, 3000L, 4000L, 4000L, 100L);
    }

    @Test
    void wakeUpsAndLongPausesCostNothingOfTheBudget() {
        Driver first = start(100, /* mayBeLate= */ true);
        first.wake();
        first.wake();
        assertThat(turns).isEqualTo(3);
        var _ = start(300_000, /* mayBeLate= */ true);
        var _ = start(100, /* mayBeLate= */ true);
        assertThat(alarmMillis).containsExactly(100L, 300_000L, 100L);
    }
}
