package dev.plinth.server.agent;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.function.IntSupplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A call from within a turn stands for another thread. {@code SharedAgentStress} has real ones. */
final class SharedAgentTest {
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

    private final SharedAgent shared =
            new SharedAgent(
                    agent,
                    () -> turn("guest"),
                    (name, cause) -> events.add(name + ": " + cause.getMessage()));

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
    void guestDoesTheWorkWithoutWakingAnyone() {
        int[] left = {2};
        work = () -> left[0]--;
        shared.runAsGuest();
        assertThat(events).containsExactly("guest", "guest", "guest");
    }

    @Test
    void guestLeavesEndlessWorkToTheAgentsThread() {
        work = () -> 1;
        shared.runAsGuest();
        assertThat(events).hasSize(SharedAgent.GUEST_TURNS_MAX + 1).endsWith("guest", "wake");
    }

    @Test
    void workThatArrivesDuringATurnGetsAnotherOne() {
        inNextTurn(shared::runAsGuest);
        shared.runAsGuest();
        assertThat(events).containsExactly("guest", "guest");
        events.clear();
        inNextTurn(shared::runAsGuest);
        shared.doWork();
        assertThat(events).containsExactly("own", "wake");
    }

    @Test
    void failureOnAGuestsThreadIsReportedAndEndsAllTurns() {
        inNextTurn(() -> {
            throw new IllegalStateException("broken");
        });
        shared.runAsGuest();
        shared.runAsGuest();
        shared.doWork();
        assertThat(events).containsExactly("guest", "agent: broken");
    }

    @Test
    void noTurnRunsAfterTheStop() {
        shared.stop();
        shared.runAsGuest();
        shared.doWork();
        assertThat(events).isEmpty();
    }
}
