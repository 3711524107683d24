package dev.plinth.mvcc.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Metrics are collected on event loops, which must not wait for a long commit. */
@SuppressWarnings("NullAway") // no history is read
final class WatcherCountsTest {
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
}
