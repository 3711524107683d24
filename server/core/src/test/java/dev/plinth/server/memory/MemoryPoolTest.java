package dev.plinth.server.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

final class MemoryPoolTest {
    private static final long MIB = 1 << 20;

    private long room = 16 * MIB;
    private final MemoryPool pool = new MemoryPool(() -> room, () -> 24 * MIB);

    private final class Call implements MemoryPool.Waiter {
        final CountDownLatch told = new CountDownLatch(1);
        private final long bytes;
        String state = "waits";

        Call(long bytes) {
            this.bytes = bytes;
            if (pool.tryTake(bytes)) {
                granted();
            } else {
                pool.enqueue(this);
            }
        }

        @Override
        public long bytes() {
            return bytes;
        }

        @Override
        public void granted() {
            state = "runs";
            told.countDown();
        }

        @Override
        public void stalled() {
            state = "stalled";
        }
    }

    private void pass(int seconds) {
        for (int i = 0; i < seconds; i++) {
            pool.secondPassed();
        }
    }

    @Test
    void largeCallsWaitInOrderAndSmallOnesPass() {
        pool.take(12 * MIB);
        Call first = new Call(6 * MIB);
        Call second = new Call(MIB);
        assertThat(new Call(1000).state).isEqualTo("runs");
        assertThat(second.state).as("it fits, but is not first").isEqualTo("waits");
        pool.giveBack(12 * MIB);
        assertThat(List.of(first.state, second.state)).containsOnly("runs");
    }

    @Test
    void callThatExceedsTheRoomRunsAloneBesideSmallOnes() {
        pool.take(6 * MIB);
        Call huge = new Call(20 * MIB);
        assertThat(huge.state).isEqualTo("waits");
        pool.giveBack(6 * MIB);
        assertThat(huge.state).isEqualTo("runs");
        assertThat(new Call(MIB).state).isEqualTo("waits");
        assertThat(new Call(1000).state).isEqualTo("runs");
    }

    @Test
    void cancelledCallLetsTheNextOneRun() {
        pool.take(12 * MIB);
        Call first = new Call(6 * MIB);
        Call second = new Call(MIB);
        pool.cancel(first);
        assertThat(second.state).isEqualTo("runs");
        assertThat(pool.takenBytes()).isEqualTo(13 * MIB);
    }

    @Test
    void onlyAQueueThatStandsStillIsTurnedAway() {
        pool.take(12 * MIB);
        pool.take(3 * MIB);
        Call moving = new Call(3 * MIB);
        Call stuck = new Call(6 * MIB);
        Call behind = new Call(MIB);
        pass(MemoryPool.STALLED_SECONDS_MAX - 1);
        pool.giveBack(3 * MIB);
        pool.giveBack(moving.bytes());
        pass(MemoryPool.STALLED_SECONDS_MAX - 1);
        assertThat(stuck.state).isEqualTo("waits");
        pass(1);
        assertThat(List.of(moving.state, stuck.state, behind.state))
                .containsExactly("runs", "stalled", "runs");
    }

    @Test
    void grownRoomIsNoticed() {
        pool.take(15 * MIB);
        Call call = new Call(MIB);
        room = 20 * MIB;
        pass(1);
        assertThat(call.state).isEqualTo("runs");
    }

    @Test
    @Timeout(60)
    void concurrentCallsStayWithinTheRoomAndAllGetTheirTurn() throws Exception {
        AtomicLong held = new AtomicLong();
        List<Callable<Long>> users = new ArrayList<>();
        for (int seed = 0; seed < 4; seed++) {
            Random random = new Random(seed);
            users.add(() -> use(random, held));
        }
        try (ExecutorService threads = Executors.newFixedThreadPool(users.size())) {
            for (Future<Long> most : threads.invokeAll(users)) {
                assertThat(most.get()).isBetween(1L, room);
            }
        }
        assertThat(pool.takenBytes()).isZero();
    }

    /** Returns the observed maximum that all threads held together. */
    private long use(Random random, AtomicLong held) throws InterruptedException {
        long most = 0;
        for (int i = 0; i < 5000; i++) {
            Call call = new Call(random.nextLong(4 * MIB, 8 * MIB));
            call.told.await();
            most = Math.max(most, held.addAndGet(call.bytes()));
            held.addAndGet(-call.bytes());
            pool.giveBack(call.bytes());
        }
        return most;
    }
}
