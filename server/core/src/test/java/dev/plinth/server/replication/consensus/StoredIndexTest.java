package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

final class StoredIndexTest {
    private final StoredIndex stored = new StoredIndex(/* lastIndex= */ 5);
    private final AtomicBoolean writerRuns = new AtomicBoolean(true);

    /**
     * Returns once another thread waits for the index. The result is the index that it then saw.
     */
    private CompletableFuture<Long> awaitOnOtherThread(long index) throws InterruptedException {
        CountDownLatch isWaiting = new CountDownLatch(1);
        stored.allowWaitingWhile(() -> {
            isWaiting.countDown();
            return writerRuns.get();
        });
        CompletableFuture<Long> seen =
                CompletableFuture.supplyAsync(
                        () -> {
                            stored.await(index);
                            return stored.get();
                        },
                        Thread::startVirtualThread);
        isWaiting.await();
        return seen;
    }

    @Test
    void threadWaitsUntilItsEntryIsStored() throws InterruptedException {
        CompletableFuture<Long> seen = awaitOnOtherThread(7);
        stored.set(6);
        stored.set(7);
        assertThat(seen.join()).isEqualTo(7);
    }

    @Test
    void threadStopsWaitingWhenTheLogWriterHasFailed() throws InterruptedException {
        CompletableFuture<Long> seen = awaitOnOtherThread(7);
        writerRuns.set(false);
        assertThatThrownBy(seen::join).hasCauseInstanceOf(StoredIndex.NotStoredException.class);
    }

    @Test
    void applyLoopIsWokenOnlyIfItWaits() {
        AtomicInteger wakeUps = new AtomicInteger();
        stored.connect(/* appliedIndex= */ 0, wakeUps::incrementAndGet);
        stored.set(6);
        assertThat(stored.reachedOrWake(7)).isFalse();
        stored.set(7);
        stored.set(8);
        assertThat(wakeUps).hasValue(1);
    }
}
