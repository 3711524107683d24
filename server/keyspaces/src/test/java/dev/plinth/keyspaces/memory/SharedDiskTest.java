package dev.plinth.keyspaces.memory;

import static dev.plinth.keyspaces.memory.SharedDisk.SLACK_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class SharedDiskTest {
    private static final Path DATA = Path.of("/data");
    private static final Path SHOP = DATA.resolve("shop");
    private static final int OTHER_BYTES = 100 * 4096;

    private final SimulatedDisk disk = new SimulatedDisk();
    private long now;
    private long databaseBytes = 10 * SLACK_BYTES;
    private final SharedDisk shared =
            new SharedDisk(
                    disk,
                    DATA,
                    null,
                    SharedDisk.LOG_BYTES_MIN,
                    TestClock.ofNanos(() -> now),
                    QuietLog.create());
    private final SharedDisk.Quota share =
            shared.addReplica(
                    1, new DataDir(disk, SHOP, null, QuietLog.create()), () -> databaseBytes);

    @BeforeEach
    void fillTheDisk() throws IOException {
        disk.makeDurableDirectory(DATA);
        disk.makeDurableDirectory(SHOP);
        disk.putDurableFile(SHOP.resolve("log"), new byte[OTHER_BYTES]);
        resize(OTHER_BYTES);
    }

    private void resize(long capacityBytes) {
        disk.faults().capacity(capacityBytes);
        now += DiskReserve.REFRESH_INTERVAL_NANOS;
    }

    @Test
    void replicaStopsOnlyIfItsDatabaseGrows() {
        assertThat(share.mustStop()).as("it was large before").isFalse();
        databaseBytes -= 5 * SLACK_BYTES;
        assertThat(share.mustStop()).isFalse();
        databaseBytes += SLACK_BYTES;
        assertThat(share.mustStop()).isFalse();
        databaseBytes++;
        assertThat(share.mustStop()).isTrue();
        assertThat(shared.mustStayStopped(1)).as("the others may need it").isFalse();
        share.keepStopped();
        assertThat(shared.mustStayStopped(1)).isTrue();
        resize(2 * OTHER_BYTES);
        assertThat(shared.mustStayStopped(1)).isFalse();
    }

    @Test
    void databaseIsChargedForItsWholeFile() throws IOException {
        disk.faults().capacity(Long.MAX_VALUE);
        disk.putDurableFile(SHOP.resolve("member/snap/db"), new byte[OTHER_BYTES]);
        databaseBytes = OTHER_BYTES / 4;
        share.measure();
        assertThat(share.usedBytes()).isEqualTo(2L * OTHER_BYTES);
    }

    @Test
    void onlyTheTimerLooksAtTheFiles() {
        now += SharedDisk.MEASURE_INTERVAL_NANOS;
        assertThat(share.mayGrow()).isFalse();
        assertThat(share.usedBytes()).isEqualTo(databaseBytes);
        assertThat(share.mustStop()).isFalse();
        assertThat(share.usedBytes()).isEqualTo(databaseBytes + OTHER_BYTES);
    }

    @Test
    void refusedSnapshotIsNotStoredAgainUntilItMayFit() {
        assertThat(share.mayReceiveSnapshot(7, 0)).isTrue();
        assertThat(share.mayReceiveSnapshot(7, SLACK_BYTES)).isFalse();
        resize(SLACK_BYTES);
        assertThat(share.mayReceiveSnapshot(8, 0)).isFalse();
        assertThat(share.isBehindRefusedSnapshot(6)).isTrue();

        now += SharedDisk.RETRY_NANOS;
        assertThat(share.mayReceiveSnapshot(9, 0)).isTrue();
        resize(OTHER_BYTES);
        assertThat(share.mayReceiveSnapshot(9, SLACK_BYTES)).isFalse();
        assertThat(share.mayReceiveSnapshot(9, 0)).isFalse();

        resize(2 * SLACK_BYTES);
        assertThat(share.mayReceiveSnapshot(9, 0)).isTrue();
        assertThat(share.isBehindRefusedSnapshot(9)).isFalse();
    }
}
