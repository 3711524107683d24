package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.WriteAheadLog.Load;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A log whose size follows its load. The tests do its filler's work whenever it is woken. */
class ElasticLogTest {
    private static final Path WAL = Path.of("/wal");
    private static final int SMALLEST = 16 << 10;
    private static final int LARGEST = 1 << 20;
    private static final long HALF_MINUTE = TimeUnit.SECONDS.toNanos(30);

    private final TestClock clock = new TestClock();
    private final SimulatedDisk disk = new SimulatedDisk();
    private final WalOptions options =
            WalOptions.defaults()
                    .withSegmentBytes(LARGEST)
                    .withQuietSegmentBytes(SMALLEST)
                    .withWritePath(WritePath.DIRECT_DSYNC)
                    .withObserver(
                            new WalObserver() {
                                @Override
                                public void fellBackToReservedSpace() {
                                    unfilled++;
                                }
                            });
    private final WriteAheadLog log;
    private final SegmentFiller filler;
    private boolean isWoken = true;
    private boolean isFillerLate;
    private int unfilled;
    private long index;

    ElasticLogTest() throws IOException {
        log = WriteAheadLog.create(disk, clock, WAL, new byte[] {8, 1}, options);
        filler = log.filler(this::wake);
    }

    private void wake() {
        isWoken = true;
    }

    @AfterEach
    void close() throws IOException {
        log.close();
    }

    private void fill() throws IOException {
        while (isWoken || filler.idleNanosMax() == PurgedSegments.PAUSE_NANOS) {
            if (!isWoken) {
                clock.advance(PurgedSegments.PAUSE_NANOS);
            }
            isWoken = false;
            isWoken |= filler.doWork();
        }
    }

    private void write(int count, long pauseNanos) throws IOException {
        for (int i = 0; i < count; i++) {
            clock.advance(pauseNanos);
            byte[] entry = TestRecords.entry(1, ++index, new byte[4000]);
            log.appendEntry(index, entry, 0, entry.length);
            log.appendState(TestRecords.state(1, 1, index));
            log.commit();
            if (!isFillerLate) {
                fill();
            }
        }
    }

    private long bytesOnDisk() throws IOException {
        long bytes = disk.deletedBytes();
        for (String name : disk.list(WAL)) {
            bytes += disk.status(WAL.resolve(name)).sizeBytes();
        }
        return bytes;
    }

    private Load reviewAfterIdleMinute() throws IOException {
        clock.advance(HALF_MINUTE);
        var _ = log.review();
        clock.advance(HALF_MINUTE);
        return log.review();
    }

    @Test
    void idleLogHasOneSmallFileAndNothingDue() throws IOException {
        fill();
        assertThat(reviewAfterIdleMinute()).isEqualTo(Load.QUIET);
        assertThat(filler.doWork()).isFalse();
        assertThat(filler.idleNanosMax()).isEqualTo(Long.MAX_VALUE);
        assertThat(bytesOnDisk()).isEqualTo(SMALLEST);
    }

    @Test
    void releasedSegmentsBeyondTheLimitAreDeletedAtOnce_butNotByClosing() throws IOException {
        log.limitTo(() -> 8 * SMALLEST);
        write(100, 1000);
        assertThat(log.segmentBytes()).isEqualTo(SMALLEST);
        log.releaseTo(index);
        fill();
        assertThat(bytesOnDisk()).isLessThan(8 * SMALLEST);

        write(100, 1000);
        log.releaseTo(index);
        List<String> segments =
                disk.list(WAL).stream().filter(name -> name.endsWith(".wal")).toList();
        log.close();
        assertThat(disk.list(WAL)).containsAll(segments).hasSizeGreaterThan(8);
    }

    @Test
    void logStaysWithinItsLimitIfTheFillerGetsNoTurn() throws IOException {
        log.limitTo(() -> 16 * SMALLEST);
        isFillerLate = true;
        for (int i = 0; i < 400; i++) {
            write(1, 1000);
            log.releaseTo(index);
            assertThat(bytesOnDisk() - disk.deletedBytes()).isLessThan(16 * SMALLEST);
        }
    }

    @Test
    void slowLogKeepsSmallSegments() throws IOException {
        write(20, HALF_MINUTE);
        assertThat(log.segments()).hasSizeGreaterThan(3);
        assertThat(log.segmentBytes()).isEqualTo(SMALLEST);
    }

    @Test
    void busyLogGrowsAndFindsItsSegmentsFilled() throws IOException {
        List<Long> sizes = new ArrayList<>();
        for (int i = 0; i < 400; i++) {
            write(1, 1000);
            sizes.add(log.segmentBytes());
        }
        assertThat(sizes.stream().distinct())
                .containsExactly((long) SMALLEST, 8L * SMALLEST, (long) LARGEST);
        assertThat(unfilled).isZero();
    }

    @Test
    void logThatWasBusyBecomesSmallWithoutAnotherEntry() throws IOException {
        write(400, 1000);
        assertThat(reviewAfterIdleMinute()).isEqualTo(Load.OVERSIZED);
        SnapshotMark mark = new SnapshotMark(index, 1, new byte[] {8, 1});
        log.appendSnapshot(mark);
        log.shrink(index);
        fill();
        log.purge(5);
        fill();
        assertThat(bytesOnDisk()).isEqualTo(SMALLEST);
        assertThat(reviewAfterIdleMinute()).isEqualTo(Load.QUIET);

        write(1, 1000);
        log.close();
        assertThat(SnapshotMarks.valid(disk, WAL))
                .extracting(SnapshotMark::index)
                .containsExactly(mark.index());
        try (WriteAheadLog again = WriteAheadLog.open(disk, clock, WAL, mark, index, options)) {
            assertThat(again.replay().isSnapshotFound()).isTrue();
            assertThat(again.replay().entries()).extracting(LogEntry::index).containsExactly(index);
            assertThat(again.segmentBytes()).isEqualTo(SMALLEST);
        }
    }

    @Test
    void entriesAfterTheMarkKeepTheirSegment() throws IOException {
        write(100, 1000);
        SnapshotMark mark = new SnapshotMark(index - 1, 1, new byte[] {8, 1});
        log.appendSnapshot(mark);
        assertThat(reviewAfterIdleMinute()).isEqualTo(Load.OVERSIZED);
        log.shrink(mark.index());
        log.releaseTo(mark.index());
        fill();
        log.purge(1);
        assertThat(log.segmentBytes()).isEqualTo(SMALLEST);
        assertThat(Replay.read(disk, WAL, mark).entries())
                .extracting(LogEntry::index)
                .containsExactly(index);
    }

    @Test
    void segmentsStaySmallOnANearlyFullDisk() throws IOException {
        disk.faults().capacity(30L * SMALLEST);
        write(40, 1000);
        assertThat(log.segmentBytes()).isEqualTo(SMALLEST);
    }
}
