package dev.plinth.lab.torture.traffic;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.lab.torture.history.KeyVersion;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class WatchPeriodsTest {
    private static final long LONG = TimeUnit.MINUTES.toNanos(10);

    private final WatchPeriods periods = new WatchPeriods();

    private static KeyVersion written(long revision) {
        return new KeyVersion("key", revision, 2, revision, revision - 1, 0);
    }

    /** Revisions 2 to 4 wrote the key. */
    private static List<KeyVersion> changesSince(long revision) {
        return List.of(written(2), written(3), written(4)).stream()
                .filter(item -> item.modRevision() > revision)
                .toList();
    }

    @Test
    void acceptsAWatchThatReportsEverything() throws InterruptedException {
        periods.begin(2);
        periods.recordChanges(List.of(written(3)));
        periods.begin(3);
        periods.recordChanges(List.of(written(4)));
        assertThat(periods.awaitAndCompare(WatchPeriodsTest::changesSince, LONG)).isNull();
    }

    @Test
    void namesTheFirstChangeThatIsMissing() throws InterruptedException {
        periods.begin(1);
        periods.recordChanges(List.of(written(2)));
        assertThat(periods.awaitAndCompare(WatchPeriodsTest::changesSince, 1))
                .isEqualTo("did not report " + written(3));
    }

    @Test
    void namesAChangeThatIsOutOfOrder() throws InterruptedException {
        periods.begin(1);
        periods.recordChanges(List.of(written(3)));
        periods.begin(4);
        assertThat(periods.awaitAndCompare(WatchPeriodsTest::changesSince, LONG))
                .isEqualTo("reported %s instead of %s", written(3), written(2));
    }

    /**
     * A client that reconnects late finds its history compacted, lists again, and lacks nothing.
     */
    @Test
    @Timeout(60)
    void judgesTheNextWatchIfOneEndsDuringTheCheck() throws Exception {
        periods.begin(1);
        FutureTask<String> check =
                new FutureTask<>(
                        () -> periods.awaitAndCompare(WatchPeriodsTest::changesSince, LONG));
        Thread checking = Thread.ofPlatform().daemon().start(check);
        while (checking.getState() != Thread.State.TIMED_WAITING) {
            Thread.onSpinWait();
        }
        periods.begin(4);
        assertThat(check.get()).isNull();
    }
}
