package dev.plinth.keyspaces.threads;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.diagnostics.latency.SlowCallReport.Share;
import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class FairPoolTest {
    private static final long STUCK_NANOS = 1_000_000;

    private final AtomicLong nowNanos = new AtomicLong();
    private final Clock clock =
            new Clock() {
                @Override
                public long monotonicNanos() {
                    return nowNanos.get();
                }

                @Override
                public long wallMillis() {
                    return 0;
                }
            };
    private final ScheduledExecutorService alarms = Executors.newSingleThreadScheduledExecutor();
    private final List<FairPool> pools = new ArrayList<>();
    private final BlockingQueue<String> events = new LinkedBlockingQueue<>();
    private final Semaphore gate = new Semaphore(0);

    @AfterEach
    void stop() {
        pools.forEach(FairPool::close);
        gate.release(100);
        alarms.shutdownNow();
    }

    private FairPool pool(int threadsMax) {
        return pool(threadsMax, /* servesEveryShare= */ false);
    }

    private FairPool pool(int threadsMax, boolean servesEveryShare) {
        return pool(new FairPool.Limits(1, threadsMax, STUCK_NANOS, servesEveryShare));
    }

    private FairPool pool(FairPool.Limits limits) {
        pools.add(new FairPool(limits, Thread.ofPlatform().daemon().factory(), alarms, clock));
        return pools.getLast();
    }

    private FairPool.Share share(FairPool pool, int runningMax) {
        return pool.new Share(runningMax, 100, fault -> events.add("fault"));
    }

    private Runnable taking(String name, long nanos) {
        return () -> {
            nowNanos.addAndGet(nanos);
            events.add(name);
        };
    }

    private Runnable blocking(String name) {
        return () -> {
            events.add(name);
            gate.acquireUninterruptibly();
        };
    }

    private String next(int count) throws InterruptedException {
        StringBuilder names = new StringBuilder();
        for (int i = 0; i < count; i++) {
            names.append(events.take());
        }
        return names.toString();
    }

    @Test
    void sharesGetEqualTimeAndNotEqualCounts() throws Exception {
        FairPool pool = pool(1);
        share(pool, 1).execute(blocking("-"));
        FairPool.Share slow = share(pool, 1);
        FairPool.Share quick = share(pool, 1);
        for (int i = 0; i < 8; i++) {
            slow.execute(taking("S", 350));
            quick.execute(taking("q", 100));
        }
        gate.release();
        assertThat(next(12)).isEqualTo("-SqqqqSqqqSq");
    }

    @Test
    void idleShareSavesNoTimeUp() throws Exception {
        FairPool pool = pool(1);
        FairPool.Share busy = share(pool, 1);
        FairPool.Share idle = share(pool, 1);
        busy.execute(taking("b", 1_000_000));
        busy.execute(blocking("-"));
        assertThat(next(2)).isEqualTo("b-");
        for (int i = 0; i < 3; i++) {
            busy.execute(taking("b", 100));
            idle.execute(taking("i", 100));
        }
        gate.release();
        assertThat(next(6)).isEqualTo("ibibib");
    }

    @Test
    void stuckTaskHoldsUpOnlyItsOwnShare() throws Exception {
        FairPool pool = pool(2);
        FairPool.Share stuck = share(pool, 1);
        stuck.execute(blocking("1"));
        stuck.execute(taking("2", 0));
        share(pool, 1).execute(taking("o", 0));
        assertThat(next(1)).isEqualTo("1");
        nowNanos.addAndGet(STUCK_NANOS);
        assertThat(next(1)).isEqualTo("o");
        gate.release();
        assertThat(next(1)).isEqualTo("2");
    }

    @Test
    void crowdGetsAnotherThreadOnlyForAnEndlessTask() throws Exception {
        FairPool pool = pool(100);
        for (int i = 0; i <= FairPool.CROWDED_SHARES_MIN; i++) {
            share(pool, 1).execute(blocking("-"));
        }
        nowNanos.addAndGet(STUCK_NANOS);
        share(pool, 1).execute(blocking("-"));
        assertThat(pool.runningCount()).isOne();
        nowNanos.addAndGet(FairPool.LONG_TASK_NANOS);
        assertThat(next(2)).isEqualTo("--");
        assertThat(pool.runningCount()).isEqualTo(2);

        gate.release(FairPool.CROWDED_SHARES_MIN + 2);
        var _ = next(FairPool.CROWDED_SHARES_MIN);
        nowNanos.addAndGet(FairPool.CROWDED_PERIOD_NANOS);
        share(pool, 1).execute(blocking("1"));
        assertThat(next(1)).isEqualTo("1");
        share(pool, 1).execute(blocking("2"));
        nowNanos.addAndGet(STUCK_NANOS);
        assertThat(next(1)).isEqualTo("2");
    }

    @Test
    void shareWithSeveralSlowTasksDoesNotHoldUpACrowd() {
        FairPool pool = pool(100);
        FairPool.Share flood = share(pool, 2);
        flood.execute(blocking("f"));
        nowNanos.addAndGet(STUCK_NANOS);
        flood.execute(blocking("f"));
        for (int i = 0; i < FairPool.CROWDED_SHARES_MIN; i++) {
            share(pool, 1).execute(blocking("-"));
        }
        assertThat(pool.runningCount()).isEqualTo(2);

        nowNanos.addAndGet(STUCK_NANOS);
        share(pool, 1).execute(blocking("-"));
        assertThat(pool.runningCount()).isEqualTo(3);
    }

    @Test
    void crowdMakesNoPoolGrowSooner() {
        FairPool pool = pool(new FairPool.Limits(1, 100, 2 * FairPool.LONG_TASK_NANOS, false));
        for (int i = 0; i <= FairPool.CROWDED_SHARES_MIN; i++) {
            share(pool, 1).execute(blocking("-"));
        }
        nowNanos.addAndGet(FairPool.LONG_TASK_NANOS);
        share(pool, 1).execute(blocking("-"));
        assertThat(pool.runningCount()).isOne();
    }

    @Test
    void cancelDropsWaitingTasksAndItsInterruptReachesNoOtherShare() throws Exception {
        FairPool pool = pool(1);
        FairPool.Share ending = share(pool, 1);
        ending.execute(blocking("1"));
        FutureTask<Boolean> dropped = new FutureTask<>(() -> true);
        ending.execute(dropped);
        share(pool, 1).execute(() -> events.add("interrupted=" + Thread.interrupted()));
        assertThat(next(1)).isEqualTo("1");

        ending.cancel();
        assertThat(dropped).isCancelled();
        assertThat(ending.awaitEnd(0)).isFalse();
        assertThatThrownBy(() -> ending.execute(() -> {}))
                .isInstanceOf(RejectedExecutionException.class);
        gate.release();
        assertThat(ending.awaitEnd(Long.MAX_VALUE)).isTrue();
        assertThat(next(1)).isEqualTo("interrupted=false");
    }

    @Test
    void threadSurvivesATaskThatThrows() throws Exception {
        FairPool.Share share = share(pool(1), 1);
        share.execute(() -> {
            throw new IllegalStateException();
        });
        share.execute(taking("+next", 0));
        assertThat(next(2)).isEqualTo("fault+next");
    }

    @Test
    void firstTaskOfAShareStartsHoweverManyOthersAreEndless() throws Exception {
        FairPool pool = pool(1, /* servesEveryShare= */ true);
        share(pool, 1).execute(blocking("-"));
        assertThat(next(1)).isEqualTo("-");
        for (int running = 1; running <= 70; running++) {
            FairPool.Share share = share(pool, 2);
            share.execute(blocking("first"));
            share.execute(blocking("second"));
            assertThat(pool.runningCount()).isEqualTo(running);
            nowNanos.addAndGet(FairPool.LONG_TASK_NANOS);
            assertThat(next(1)).isEqualTo("first");
        }
    }

    @Test
    void cappedPoolGivesANewShareTheNextTurn() throws Exception {
        FairPool pool = pool(1);
        share(pool, 1).execute(blocking("-"));
        for (String name : List.of("a", "b", "c")) {
            FairPool.Share greedy = share(pool, 1);
            for (int i = 0; i < 50; i++) {
                greedy.execute(taking(name, 1_000_000_000));
            }
        }
        share(pool, 1).execute(taking("N", 1));
        gate.release();
        assertThat(next(5)).isEqualTo("-abcN");
    }
}
