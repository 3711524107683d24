package dev.plinth.server.shared.agent;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.TestClock;
import io.netty.util.concurrent.DefaultEventExecutor;
import io.netty.util.concurrent.EventExecutor;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class RaftTurnsTest {
    private final EventExecutor loop = new DefaultEventExecutor();
    private final List<String> events = new CopyOnWriteArrayList<>();
    private final RaftTurns turns =
            new RaftTurns(
                    new SharedAgent(
                            new TurnAgent("raft", _ -> 0, TestClock.STOPPED, () -> 1),
                            this::guestTurn,
                            (_, cause) -> events.add(cause.toString())),
                    () -> events.add("wake"),
                    List.of(loop));

    private int guestTurn() {
        events.add(loop.inEventLoop() ? "turn on the event loop" : "turn here");
        return 0;
    }

    @AfterEach
    void stop() {
        loop.shutdownGracefully(0, 0, TimeUnit.SECONDS).syncUninterruptibly();
    }

    @Test
    void eventLoopRunsOneTurnAfterItsTask() throws InterruptedException {
        for (int i = 0; i < 2; i++) {
            events.clear();
            loop.submit(
                            () -> {
                                turns.runSoon();
                                turns.runSoon();
                                events.add("task ends");
                            })
                    .sync();
            loop.submit(() -> {}).sync();
            assertThat(events).containsExactly("task ends", "turn on the event loop");
        }
    }

    @Test
    void otherThreadsOnlyRunATurnIfTheyAskForItNow() {
        turns.runSoon();
        turns.runNow();
        assertThat(events).containsExactly("wake", "turn here");
    }
}
