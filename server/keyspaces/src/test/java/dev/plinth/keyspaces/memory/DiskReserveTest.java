package dev.plinth.keyspaces.memory;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;

class DiskReserveTest {
    private static final Path DATA = Path.of("/data");
    private static final int CAPACITY = 100 * 4096;

    private final SimulatedDisk disk = new SimulatedDisk();
    private long now;
    private final DiskReserve reserve =
            new DiskReserve(disk, DATA, TestClock.ofNanos(() -> now), QuietLog.create());
    private final List<LongSupplier> sizes = List.of(() -> 10, () -> 1000);

    private List<Boolean> mayGrowAt(int percent) throws IOException {
        disk.putDurableFile(DATA.resolve("files"), new byte[CAPACITY / 100 * percent]);
        now += DiskReserve.REFRESH_INTERVAL_NANOS;
        return sizes.stream().map(reserve::mayGrow).toList();
    }

    @Test
    void stopsLargeKeyspacesFirstAndLetsThemGoOnWhenThereIsRoom() throws IOException {
        disk.makeDurableDirectory(DATA);
        disk.faults().capacity(CAPACITY);
        sizes.forEach(reserve::add);
        assertThat(mayGrowAt(80)).containsExactly(true, true);
        assertThat(mayGrowAt(92)).containsExactly(true, false);
        assertThat(mayGrowAt(97)).containsExactly(false, false);
        assertThat(mayGrowAt(80)).containsExactly(true, true);
    }
}
