package dev.plinth.keyspaces.threads;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentAdapter;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.boot.engine.MemberThreads;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.observability.Log;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.threads.CallThreads;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class SharedThreadsTest {
    private final Log log = QuietLog.create();
    private final Clock clock = new SystemClock();
    private final SharedThreads threads = new SharedThreads(List.of(), 2, clock);
    private final RunningParts parts = new RunningParts(log);
    private final BlockingQueue<String> failures = new LinkedBlockingQueue<>();
    private final MemberThreads replica = open();

    private MemberThreads open() {
        return threads.open(parts, (name, _) -> failures.add(name), log);
    }

    @AfterEach
    void stop() {
        parts.close();
        threads.close();
    }

    private AgentRunner.Driver start(MemberThreads owner, long pauseNanos, IntSupplier turn) {
        AgentRunner.Driver driver =
                owner.agents()
                        .newDriver(
                                new AgentAdapter(
                                        "agent", _ -> turn.getAsInt(), clock, () -> pauseNanos),
                                AgentRunner.Work.APPLY);
        driver.start();
        parts.onClose("agent", driver);
        return driver;
    }

    private static int ownNice() throws IOException {
        String status = Files.readString(Path.of("/proc/thread-self/stat"));
        return Integer.parseInt(status.substring(status.lastIndexOf(')') + 2).split(" ", -1)[16]);
    }

    @Test
    void backgroundWorkHasALowerPriorityAndDoesNotPassItOn() throws Exception {
        CallThreads calls = replica.calls().get();
        FutureTask<Integer> read = new FutureTask<>(SharedThreadsTest::ownNice);
        FutureTask<Integer> computation =
                new FutureTask<>(() -> {
                    calls.reads().execute(read);
                    return ownNice();
                });
        calls.computations().execute(computation);
        assertThat(computation.get()).isEqualTo(Math.min(19, ownNice() + 5));
        assertThat(read.get()).isEqualTo(ownNice());
    }

    @Test
    void longWorkOfAnUrgentAgentHasALowerPriority() throws Exception {
        FutureTask<Integer> turn = new FutureTask<>(SharedThreadsTest::ownNice);
        Agent agent =
                new Agent() {
                    @Override
                    public String name() {
                        return "installer";
                    }

                    @Override
                    public int doWork() {
                        turn.run();
                        return 0;
                    }

                    @Override
                    public long idleNanosMax() {
                        return Long.MAX_VALUE;
                    }

                    @Override
                    public boolean hasLongWork() {
                        return true;
                    }
                };
        try (AgentRunner.Driver driver =
                replica.agents().newDriver(agent, AgentRunner.Work.APPLY)) {
            driver.start();
            assertThat(turn.get()).isEqualTo(Math.min(19, ownNice() + 5));
        }
    }

    @Test
    void noWakeUpIsLostAndTurnsNeverOverlap() throws Exception {
        Queue<Semaphore> requests = new ConcurrentLinkedQueue<>();
        AtomicBoolean isInTurn = new AtomicBoolean();
        AgentRunner.Driver driver =
                start(
                        replica,
                        Long.MAX_VALUE,
                        () -> {
                            assertThat(isInTurn.getAndSet(true)).isFalse();
                            Semaphore response = requests.poll();
                            if (response != null) {
                                response.release();
                            }
                            isInTurn.set(false);
                            return response == null ? 0 : 1;
                        });
        Callable<Boolean> client =
                () -> {
                    Semaphore response = new Semaphore(0);
                    for (int i = 0; i < 300; i++) {
                        requests.add(response);
                        driver.wake();
                        response.acquire();
                    }
                    return true;
                };
        try (ExecutorService clients = Executors.newFixedThreadPool(2)) {
            var _ = clients.invokeAll(List.of(client, client));
        }
        assertThat(failures).isEmpty();
    }

    @Test
    void wakeUpDuringATurnBringsAnotherOne() throws Exception {
        Semaphore begun = new Semaphore(0);
        Semaphore gate = new Semaphore(0);
        AgentRunner.Driver driver =
                start(
                        replica,
                        Long.MAX_VALUE,
                        () -> {
                            begun.release();
                            gate.acquireUninterruptibly();
                            return 0;
                        });
        begun.acquire();
        driver.wake();
        gate.release(2);
        begun.acquire();
    }

    @Test
    void agentHasATurnAtEachDeadline() throws Exception {
        Semaphore turns = new Semaphore(0);
        start(
                replica,
                100_000,
                () -> {
                    turns.release();
                    return 0;
                });
        turns.acquire(5);
    }

    @Test
    void failureStopsTheAgentsOfOneReplicaOnly() throws Exception {
        start(
                replica,
                0,
                () -> {
                    throw new IllegalStateException();
                });
        assertThat(failures.take()).isEqualTo("agent");
        AtomicInteger siblingTurns = new AtomicInteger();
        AgentRunner.Driver sibling = start(replica, 0, siblingTurns::incrementAndGet);
        Semaphore otherTurns = new Semaphore(0);
        start(
                open(),
                0,
                () -> {
                    otherTurns.release();
                    return 0;
                });
        otherTurns.acquire(5);
        sibling.close();
        assertThat(siblingTurns).hasValue(0);
    }

    @Test
    void closingCancelsTimersAndWaitsForRunningTasks() throws Exception {
        CallThreads calls = replica.calls().get();
        Semaphore ticks = new Semaphore(0);
        Future<?> periodic =
                calls.timer().scheduleWithFixedDelay(ticks::release, 0, 1, TimeUnit.MICROSECONDS);
        Future<?> late = calls.timer().schedule(() -> {}, 1, TimeUnit.DAYS);
        ticks.acquire(3);
        Semaphore begun = new Semaphore(0);
        AtomicInteger ended = new AtomicInteger();
        for (Executor pool : List.of(calls.reads(), calls.background(), replica.transfers())) {
            pool.execute(() -> {
                begun.release();
                try {
                    new CountDownLatch(1).await();
                } catch (InterruptedException _) {
                    ended.incrementAndGet();
                }
            });
        }
        begun.acquire(3);

        parts.close();
        assertThat(ended).hasValue(3);
        assertThat(periodic).isCancelled();
        assertThat(late).isCancelled();
        assertThatThrownBy(() -> calls.timer().schedule(() -> {}, 0, TimeUnit.SECONDS))
                .isInstanceOf(RejectedExecutionException.class);
    }

    @Test
    void longComputationsOfAFewKeyspacesLeaveAThreadForTheNext() throws Exception {
        Semaphore begun = new Semaphore(0);
        for (int keyspace = 0; keyspace < 4; keyspace++) {
            Executor pool = open().calls().get().computations();
            for (int task = 0; task < 2; task++) {
                pool.execute(() -> {
                    begun.release();
                    try {
                        new CountDownLatch(1).await();
                    } catch (InterruptedException _) {
                        // The test has ended.
                    }
                });
            }
        }
        begun.acquire(8);
        replica.calls().get().computations().execute(begun::release);
        assertThat(begun.tryAcquire(5, TimeUnit.SECONDS)).isTrue();
    }
}
