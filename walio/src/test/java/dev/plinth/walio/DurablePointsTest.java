package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Syncs whose absence only shows after a power loss at the wrong moment: of the data read at start,
 * and of the zeros over an unfinished batch. Each seed makes the disk keep a different subset of
 * the unsynced writes; with some seeds, it keeps nothing.
 */
class DurablePointsTest {
    private static final byte[] METADATA = {8, 1, 16, 2};
    private static final Path WAL = Path.of("/member/wal");
    private static final Path FIRST = WAL.resolve("0000000000000000-0000000000000000.wal");
    private static final int BLOCK = 4096;
    private static final WalOptions OPTIONS =
            WalOptions.defaults()
                    .withSegmentBytes(8 * BLOCK)
                    .withBufferBytes(4 * BLOCK)
                    .withBackgroundFiller(false)
                    .withWritePath(WritePath.DIRECT_DSYNC);

    private final TestClock clock = new TestClock();
    private SimulatedDisk disk = new SimulatedDisk();

    DurablePointsTest() {
        disk.makeDurableDirectory(Path.of("/member"));
    }

    static LongStream seeds() {
        return LongStream.range(0, 25);
    }

    private WriteAheadLog create(WalOptions options) throws IOException {
        return WriteAheadLog.create(disk, clock, WAL, METADATA, options);
    }

    private WriteAheadLog open() throws IOException {
        return WriteAheadLog.open(disk, clock, WAL, SnapshotMark.START, 0, OPTIONS);
    }

    private static void commit(WriteAheadLog log, long index, int payloadBytes) throws IOException {
        byte[] payload = new byte[payloadBytes];
        Arrays.fill(payload, (byte) 7);
        byte[] entry = TestRecords.entry(1, index, payload);
        log.appendEntry(index, entry, 0, entry.length);
        log.commit();
    }

    private static List<Long> indexes(WriteAheadLog log) {
        return log.replay().entries().stream().map(LogEntry::index).toList();
    }

    /** A killed process left its batches in the page cache, and the next process relies on them. */
    @ParameterizedTest
    @MethodSource("seeds")
    void recordsReadAtStartSurviveTheNextPowerLoss(long seed) throws IOException {
        create(OPTIONS).close();
        WriteAheadLog unsynced =
                WriteAheadLog.open(
                        disk, clock, WAL, SnapshotMark.START, 0, OPTIONS.withSync(false));
        for (int i = 1; i <= 20; i++) {
            commit(unsynced, i, 700);
        }
        disk = disk.kill();
        WriteAheadLog reader = open();
        List<Long> read = indexes(reader);
        assertThat(read).hasSize(20);
        disk = disk.crash(seed);
        try (WriteAheadLog again = open()) {
            assertThat(indexes(again)).isEqualTo(read);
        }
    }

    /**
     * Otherwise, a new record that ends where the garbage begins would seem to continue into it.
     */
    @ParameterizedTest
    @MethodSource("seeds")
    void remainsOfAnUnfinishedBatchNeverReappear(long seed) throws IOException {
        try (WriteAheadLog log = create(OPTIONS)) {
            commit(log, 1, 100);
        }
        byte[] content = disk.content(FIRST);
        // The first sectors of the batch did not reach the disk, but later ones did.
        Arrays.fill(content, BLOCK, 3 * BLOCK, (byte) 0x5a);
        disk.putDurableFile(FIRST, content);
        open();
        disk = disk.crash(seed);
        byte[] left = disk.content(FIRST);
        assertThat(Arrays.copyOfRange(left, BLOCK, left.length)).containsOnly(0);
    }
}
