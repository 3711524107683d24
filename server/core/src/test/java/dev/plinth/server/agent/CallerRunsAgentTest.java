package dev.plinth.server.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.util.ArrayList;
import java.util.List;
import java.util.function.IntSupplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A call from within a turn stands for another thread. {@code CallerRunsAgentStress} has real ones.
 */
final class CallerRunsAgentTest {
    private final List<String> events = new ArrayList<>();
    private IntSupplier work = () -> 0;

    private final Agent agent =
            new Agent() {
                @Override
                public String name() {
                    return "agent";
                }

                @Override
                public int doWork() {
                    return turn("own");
                }

                @Override
                public long idleNanosMax() {
                    return Long.MAX_VALUE;
                }
            };

    private final CallerRunsAgent shared = new CallerRunsAgent(agent);
    private final AgentWaker waker =
            new InlineWaker(
                    shared,
                    () -> turn("caller"),
                    (name, cause) -> events.add(name + ": " + cause.getMessage()),
                    List.of(),
                    Integer.MAX_VALUE);

    private int turn(String who) {
        events.add(who);
        return work.getAsInt();
    }

    private void inNextTurn(Runnable action) {
        work =
                () -> {
                    work = () -> 0;
                    action.run();
                    return 0;
                };
    }

    @BeforeEach
    void connect() {
        shared.wakeWith(() -> events.add("wake"));
    }

    @Test
    void callerDoesTheWorkWithoutWakingAnyone() {
        int[] left = {2};
        work = () -> left[0]--;
        waker.runNow();
        assertThat(events).containsExactly("caller", "caller", "caller");
    }

    @Test
    void callerLeavesEndlessWorkToTheAgentsThread() {
        work = () -> 1;
        waker.runNow();
        assertThat(events).hasSize(CallerRunsAgent.INLINE_TURNS_MAX + 1).endsWith("caller", "wake");
    }

    @Test
    void workThatArrivesDuringATurnGetsAnotherOne() {
        inNextTurn(waker::runNow);
        waker.runNow();
        assertThat(events).containsExactly("caller", "caller");
        events.clear();
        inNextTurn(waker::runNow);
        shared.doWork();
        assertThat(events).containsExactly("own", "wake");
    }

    @Test
    void failureOfAnInlineTurnIsReportedAndEndsAllTurns() {
        inNextTurn(() -> {
            throw new IllegalStateException("broken");
        });
        waker.runNow();
        waker.runNow();
        shared.doWork();
        assertThat(events).containsExactly("caller", "agent: broken");
    }

    @Test
    void blockingCallerRunsOrdinaryTurnsUnderTheSameLock() {
        inNextTurn(waker::runNow);
        waker.runBlocking();
        assertThat(events).containsExactly("own", "own");
        events.clear();
        inNextTurn(waker::runBlocking);
        shared.doWork();
        assertThat(events).containsExactly("own", "wake");
    }

    @Test
    void failureOfABlockingTurnReachesTheCallerAndEndsAllTurns() {
        inNextTurn(() -> {
            throw new IllegalStateException("broken");
        });
        assertThatIllegalStateException().isThrownBy(waker::runBlocking).withMessage("broken");
        shared.doWork();
        assertThat(events).containsExactly("own");
    }

    @Test
    void noTurnRunsAfterTheStop() {
        shared.stop();
        waker.runNow();
        shared.doWork();
        assertThat(events).isEmpty();
    }
}
