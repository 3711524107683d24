package dev.plinth.server.agent;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.TestClock;
import io.netty.util.concurrent.DefaultEventExecutor;
import io.netty.util.concurrent.EventExecutor;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class InlineWakerTest {
    private static final int TASKS_MAX = 4;

    private final EventExecutor loop = new DefaultEventExecutor();
    private final List<String> events = new CopyOnWriteArrayList<>();
    private final CallerRunsAgent agent =
            new CallerRunsAgent(new AgentAdapter("agent", _ -> 0, TestClock.STOPPED, () -> 1));
    private final InlineWaker turns =
            new InlineWaker(
                    agent,
                    () -> {
                        events.add(loop.inEventLoop() ? "turn on the event loop" : "turn here");
                        return 0;
                    },
                    (_, cause) -> events.add(cause.toString()),
                    List.of(loop),
                    TASKS_MAX);

    @BeforeEach
    void connect() {
        agent.wakeWith(() -> events.add("wake"));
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
    void logWriterLeavesItsTurnToThePeersLoop() throws InterruptedException {
        turns.runOnPeerLoop();
        loop.submit(() -> {}).sync();
        assertThat(events).containsExactly("turn on the event loop");
    }

    @Test
    void eventLoopRunsTheTurnOnlyAfterItHasSent() throws InterruptedException {
        loop.submit(
                        () -> {
                            loop.execute(() -> events.add("sent"));
                            turns.runSoon();
                        })
                .sync();
        loop.submit(() -> {}).sync();
        assertThat(events).containsExactly("sent", "turn on the event loop");
    }

    @Test
    void crowdedLoopLeavesTurnsToTheAgentsThreads() throws InterruptedException {
        loop.submit(
                        () -> {
                            for (int i = 0; i < TASKS_MAX; i++) {
                                loop.execute(() -> {});
                            }
                            turns.runSoon();
                            turns.runOnPeerLoop();
                        })
                .sync();
        loop.submit(() -> {}).sync();
        turns.runOnPeerLoop();
        loop.submit(() -> {}).sync();
        assertThat(events).containsExactly("wake", "wake", "turn on the event loop");
    }

    @Test
    void otherThreadsOnlyRunATurnIfTheyAskForItNow() {
        turns.runSoon();
        turns.runNow();
        assertThat(events).containsExactly("wake", "turn here");
    }
}
