package dev.plinth.mvcc.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import java.time.Duration;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/** Questions about watchers while a long commit holds the hub's lock. */
@SuppressWarnings("NullAway") // no history is read
final class WatcherCountsTest {
    /** Metrics are collected on event loops. */
    @Test
    void countsNeedNoLock() {
        WatchHub hub = new WatchHub(null, 1);
        hub.lock();
        try {
            assertTimeoutPreemptively(
                    Duration.ofSeconds(10),
                    () -> {
                        assertThat(hub.watcherCount()).isZero();
                        assertThat(hub.slowWatcherCount()).isZero();
                    });
        } finally {
            hub.unlock();
        }
    }

    @Test
    void busyHubDoesNotCallAKeyWatched() throws Exception {
        WatchHub hub = new WatchHub(null, 1);
        FutureTask<Boolean> isWatched = new FutureTask<>(() -> hub.isWatched(new byte[1]));
        Thread asker = new Thread(isWatched);
        hub.lock();
        try {
            asker.start();
            while (asker.isAlive() && asker.getState() != Thread.State.WAITING) {
                Thread.onSpinWait();
            }
        } finally {
            hub.unlock();
        }
        asker.join();
        assertThat(isWatched.get()).isFalse();
    }
}
