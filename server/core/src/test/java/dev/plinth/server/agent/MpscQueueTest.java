package dev.plinth.server.agent;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class MpscQueueTest {
    @Test
    void refusesElementsOnlyWhileFull() {
        MpscQueue<Integer> queue = new MpscQueue<>(4);
        for (int i = 0; i < 4; i++) {
            assertThat(queue.offer(i)).isTrue();
        }
        assertThat(queue.offer(4)).isFalse();
        assertThat(queue.poll()).isZero();
        assertThat(queue.offer(4)).isTrue();
        for (int i = 1; i <= 4; i++) {
            assertThat(queue.poll()).isEqualTo(i);
        }
        assertThat(queue.poll()).isNull();
        assertThat(queue.isEmpty()).isTrue();
    }

    @Test
    void fillsAndEmptiesItsChunksAtAnyOffset() {
        MpscQueue<Integer> queue = new MpscQueue<>(1024);
        int offered = 0;
        int taken = 0;
        for (int round = 1; round < 40; round++) {
            while (queue.offer(offered)) {
                offered++;
            }
            assertThat(queue.size()).isEqualTo(1024);
            for (int left = round * 131 % 1025; left > 0; left--) {
                assertThat(queue.peek()).isEqualTo(taken);
                assertThat(queue.poll()).isEqualTo(taken++);
            }
        }
    }

    @Test
    void sizeIsNotNegativeIfTheConsumerHasPassedTheTailThatWasRead()
            throws ReflectiveOperationException {
        MpscQueue<Integer> queue = new MpscQueue<>(4);
        assertThat(queue.offer(1)).isTrue();
        assertThat(queue.poll()).isOne();
        // This is what a thread sees that has read the tail before those two calls.
        Field tail = MpscQueue.class.getDeclaredField("tail");
        tail.setAccessible(true);
        ((AtomicLong) tail.get(queue)).set(0);

        assertThat(queue.size()).isZero();
    }

    /** Three producers and one consumer share a small queue. */
    @Test
    void keepsAllElementsAndEachProducersOrder() throws InterruptedException {
        int producers = 3;
        int each = 50_000;
        MpscQueue<Long> queue = new MpscQueue<>(64);
        CountDownLatch started = new CountDownLatch(1);
        List<Thread> threads = new ArrayList<>();
        for (int p = 0; p < producers; p++) {
            long producer = p;
            threads.add(
                    Thread.ofPlatform()
                            .start(() -> {
                                await(started);
                                for (long i = 0; i < each; i++) {
                                    while (!queue.offer(producer << 32 | i)) {
                                        Thread.onSpinWait();
                                    }
                                }
                            }));
        }
        started.countDown();
        long[] next = new long[producers];
        int taken = 0;
        while (taken < producers * each) {
            Long element = queue.poll();
            if (element == null) {
                Thread.onSpinWait();
                continue;
            }
            int producer = (int) (element >> 32);
            assertThat(element & 0xffffffffL).isEqualTo(next[producer]++);
            taken++;
        }
        for (Thread thread : threads) {
            thread.join();
        }
        assertThat(queue.isEmpty()).isTrue();
    }

    private static void await(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }
}
