package dev.plinth.server.boot.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class OldGenerationMonitorTest {
    private static final long MIB = 1 << 20;

    private long used;
    private long alive;
    private long operations;
    private final AtomicInteger collections = new AtomicInteger();

    private OldGenerationMonitor watch() {
        return new OldGenerationMonitor(
                () -> used, () -> alive, () -> operations, collections::incrementAndGet);
    }

    private int collectionsAfterTurnWith(long usedMib, long aliveMib) {
        used = usedMib * MIB;
        alive = aliveMib * MIB;
        watch().collectIfNeeded();
        return collections.getAndSet(0);
    }

    @Test
    void smallHeapMayGrowByTheMinimum() {
        assertThat(collectionsAfterTurnWith(356, 100)).isZero();
        assertThat(collectionsAfterTurnWith(357, 100)).isOne();
    }

    @Test
    void largeHeapMayDouble() {
        assertThat(collectionsAfterTurnWith(2000, 1000)).isZero();
        assertThat(collectionsAfterTurnWith(2001, 1000)).isOne();
    }

    @Test
    void garbageOfALoadIsCollectedOnlyWhenNoClientWouldWait() {
        OldGenerationMonitor watch = watch();
        alive = 40 * MIB;
        used = 140 * MIB;
        for (int turn = 0; turn < 3 * OldGenerationMonitor.QUIET_CHECKS; turn++) {
            operations++;
            watch.collectIfNeeded();
        }
        for (int turn = 1; turn < OldGenerationMonitor.QUIET_CHECKS; turn++) {
            watch.collectIfNeeded();
        }
        assertThat(collections).hasValue(0);
        watch.collectIfNeeded();
        assertThat(collections).hasValue(1);
        used = alive + OldGenerationMonitor.QUIET_GROWTH_BYTES_MIN;
        for (int turn = 0; turn < 3 * OldGenerationMonitor.QUIET_CHECKS; turn++) {
            watch.collectIfNeeded();
        }
        assertThat(collections).hasValue(1);
    }

    @Test
    void anIdleMemberCollectsWhatTheWarmUpHasLeft() {
        OldGenerationMonitor watch = watch();
        alive = 12 * MIB;
        used = 36 * MIB;
        for (int turn = 0; turn < OldGenerationMonitor.QUIET_CHECKS; turn++) {
            watch.collectIfNeeded();
        }
        assertThat(collections).hasValue(1);
    }

    @Test
    void shrinkingTriggersNoCollection() {
        assertThat(collectionsAfterTurnWith(10, 1000)).isZero();
    }
}
