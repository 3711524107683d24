package dev.plinth.server.boot.warmup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class IdleCpuDetectorTest {
    private static final long MILLI = 1_000_000;

    private long now;
    private long used;
    private boolean hasIdleCore = true;

    private final Clock clock =
            new Clock() {
                @Override
                public long monotonicNanos() {
                    return now;
                }

                @Override
                public long wallMillis() {
                    return 0;
                }
            };

    private final IdleCpuDetector halfACore =
            new IdleCpuDetector(500, clock, () -> used, () -> hasIdleCore);

    /** Works whenever it may, and returns for how many milliseconds it did. */
    private int work(int millis, long othersNanosPerMilli) {
        int worked = 0;
        for (int i = 0; i < millis; i++) {
            if (halfACore.hasSpareCpu()) {
                worked++;
                used += MILLI;
            }
            now += MILLI;
            used += othersNanosPerMilli;
        }
        return worked;
    }

    @Test
    void anIdleProcessUsesHalfOfItsQuota() {
        assertThat(work(1000, 0)).isBetween(249, 251);
    }

    @Test
    void itGetsWhatClientsAndCompilersLeaveOfThatHalf() {
        assertThat(work(1000, MILLI / 5)).isBetween(49, 51);
        assertThat(work(1000, MILLI / 3)).isLessThanOrEqualTo(1);
    }

    @Test
    void aLongRestAllowsNoBurstBeyondTheQuota() {
        now += 60_000 * MILLI;
        assertThat(work(100, 0)).isLessThan(50);
    }

    @Test
    void itGoesOnSoonAfterALongLoad() {
        assertThat(work(60_000, MILLI / 2)).isZero();
        assertThat(work(300, 0)).isPositive();
    }

    @Test
    void thereIsNoneWhileAllCoresAreBusy() {
        hasIdleCore = false;
        assertThat(work(1000, 0)).isZero();
    }

    @Test
    void aCoreIsIdleWhileNoMoreThreadsRunThanThereAreCores(@TempDir Path root) throws IOException {
        Path cpu = Files.createDirectories(root.resolve("sys/devices/system/cpu"));
        Files.writeString(cpu.resolve("online"), "0-9,16,18\n");
        Path load = Files.createDirectories(root.resolve("proc")).resolve("loadavg");
        Files.writeString(load, "20.52 0.58 0.59 12/1190 4711\n");
        try (RunQueue machine = RunQueue.open(root)) {
            assertThat(machine.hasIdleCore()).isTrue();
            Files.writeString(load, "0.52 0.58 0.59 13/1190 4711\n");
            assertThat(machine.hasIdleCore()).isFalse();
        }
    }

    @Test
    void aSystemThatHidesItsLoadDoesNotStopTheWarmUp(@TempDir Path root) throws IOException {
        try (RunQueue machine = RunQueue.open(root)) {
            assertThat(machine.hasIdleCore()).isTrue();
        }
    }
}
