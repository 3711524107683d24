package dev.plinth.server.agent;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.TestClock;
import io.netty.util.concurrent.DefaultEventExecutor;
import io.netty.util.concurrent.EventExecutor;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class InlineRaftRunnerTest {
    private static final int TASKS_MAX = 4;

    private final EventExecutor loop = new DefaultEventExecutor();
    private final List<String> events = new CopyOnWriteArrayList<>();
    private final InlineRaftRunner turns =
            new InlineRaftRunner(
                    agent("turn"),
                    agent("apply"),
                    () -> events.add("wake"),
                    List.of(loop),
                    TASKS_MAX);

    private CallerRunsAgent agent(String name) {
        return new CallerRunsAgent(
                new AgentAdapter(name, _ -> 0, TestClock.STOPPED, () -> 1),
                () -> {
                    events.add(name + (loop.inEventLoop() ? " on the event loop" : " here"));
                    return 0;
                },
                (_, cause) -> events.add(cause.toString()));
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
        turns.runWithPeers();
        loop.submit(() -> {}).sync();
        assertThat(events).containsExactly("turn on the event loop");
    }

    @Test
    void onlyAnEventLoopAppliesAndOnlyAfterItHasSent() throws InterruptedException {
        assertThat(turns.appliesSoon()).isFalse();
        loop.submit(
                        () -> {
                            loop.execute(() -> events.add("sent"));
                            assertThat(turns.appliesSoon()).isTrue();
                        })
                .sync();
        loop.submit(() -> {}).sync();
        assertThat(events).containsExactly("sent", "apply on the event loop");
    }

    @Test
    void crowdedLoopLeavesTurnsToTheAgentsThreads() throws InterruptedException {
        loop.submit(
                        () -> {
                            for (int i = 0; i < TASKS_MAX; i++) {
                                loop.execute(() -> {});
                            }
                            turns.runSoon();
                            turns.runWithPeers();
                            assertThat(turns.appliesSoon()).isFalse();
                        })
                .sync();
        loop.submit(() -> {}).sync();
        turns.runWithPeers();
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
