package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.walio.WritePathChoice.Figure;
import dev.plinth.walio.WritePathProbe.Timings;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.PosixException;
import dev.plinth.walio.io.SystemClock;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class WritePathChoiceTest {
    private static final Path WAL = Path.of("/wal");
    private static final WalOptions OPTIONS = WalOptions.defaults().withBackgroundFiller(false);

    private final TestClock clock = new TestClock();
    private final SimulatedDisk disk = new SimulatedDisk();

    WritePathChoiceTest() {
        disk.makeDurableDirectory(WAL);
    }

    private WritePathChoice choose() throws IOException {
        return WritePathChoice.choose(
                disk, clock, WAL, OPTIONS, WritePathChoice.CREATE_LIMIT_NANOS);
    }

    @Test
    void configuredPathIsNotMeasured() throws IOException {
        WritePathChoice choice =
                WritePathChoice.choose(
                        disk,
                        clock,
                        WAL,
                        OPTIONS.withWritePath(WritePath.BUFFERED_DSYNC),
                        WritePathChoice.CREATE_LIMIT_NANOS);
        assertThat(choice.path()).isEqualTo(WritePath.BUFFERED_DSYNC);
        assertThat(choice.figures()).isEmpty();
        assertThat(disk.faults().changingCalls()).isZero();
    }

    @Test
    void measuresEveryPathAndDeletesItsFiles() throws IOException {
        assertThat(choose().figures())
                .extracting(Figure::path)
                .containsExactlyInAnyOrder(WritePath.values());
        assertThat(disk.list(WAL)).isEmpty();
        assertThat(disk.openFileCount()).isZero();
    }

    @Test
    void unsupportedPathsAreNotChosen() throws IOException {
        disk.faults().refuseDirect();
        disk.faults().refuseDurableWrite();
        WritePathChoice choice = choose();
        assertThat(choice.path()).isEqualTo(WritePath.BUFFERED_FDATASYNC);
        assertThat(choice.figures())
                .extracting(Figure::path)
                .containsExactly(WritePath.BUFFERED_FDATASYNC);
    }

    /** Disks with blocks of 8 or 16 KiB, on kernels that report this and on those that do not. */
    @ParameterizedTest
    @CsvSource({"8192,true", "8192,false", "16384,true", "16384,false"})
    void devicesWithLargerBlocksAreWrittenThroughThePageCache(int bytes, boolean isTold)
            throws IOException {
        disk.faults().directAlignment(bytes, isTold);
        assertThat(choose().figures())
                .extracting(Figure::path)
                .containsExactlyInAnyOrder(WritePath.BUFFERED_DSYNC, WritePath.BUFFERED_FDATASYNC);
        for (WritePath path : WritePath.values()) {
            WalOptions options = OPTIONS.withSegmentBytes(1 << 16).withWritePath(path);
            Path log = WAL.resolve(path.label());
            for (int start = 0; start < 2; start++) {
                try (WriteAheadLog wal =
                        start == 0
                                ? WriteAheadLog.create(disk, clock, log, new byte[] {8, 1}, options)
                                : WriteAheadLog.open(
                                        disk, clock, log, SnapshotMark.START, 0, options)) {
                    byte[] entry = TestRecords.entry(1, start + 1, new byte[100]);
                    wal.appendEntry(start + 1, entry, 0, entry.length);
                    wal.commit();
                    assertThat(wal.writePath().path()).isEqualTo(path.buffered());
                    assertThat(wal.replay().lastIndex()).isEqualTo(start);
                }
            }
        }
    }

    @Test
    void directWritesArePreferredUnlessAnotherPathIsClearlyFaster() {
        Timings direct = new Timings(WritePath.DIRECT_DSYNC, List.of(100_000L));
        Timings little = new Timings(WritePath.BUFFERED_DSYNC, List.of(81_000L));
        Timings much = new Timings(WritePath.BUFFERED_FDATASYNC, List.of(79_000L));
        assertThat(WritePathChoice.byTimings(List.of(direct, little)).path())
                .isEqualTo(WritePath.DIRECT_DSYNC);
        WritePathChoice choice = WritePathChoice.byTimings(List.of(direct, little, much));
        assertThat(choice.path()).isEqualTo(WritePath.BUFFERED_FDATASYNC);
        assertThat(choice.measured())
                .isEqualTo(
                        "buffered+fdatasync 79.0us, buffered+dsync 81.0us, direct+dsync 100.0us");
        Timings noise = new Timings(WritePath.DIRECT_FDATASYNC, List.of(96_000L));
        Timings faster = new Timings(WritePath.DIRECT_FDATASYNC, List.of(94_000L));
        assertThat(WritePathChoice.byTimings(List.of(direct, little, noise)).path())
                .isEqualTo(WritePath.DIRECT_DSYNC);
        assertThat(WritePathChoice.byTimings(List.of(direct, little, faster)).path())
                .isEqualTo(WritePath.DIRECT_FDATASYNC);
    }

    @Test
    void aPathThatOnlyHadLuckOnABusyMachineIsNotChosen() {
        Timings direct = new Timings(WritePath.DIRECT_DSYNC, List.of(900L, 100L, 700L, 3000L));
        Timings lucky = new Timings(WritePath.BUFFERED_FDATASYNC, List.of(130L, 140L, 150L, 900L));
        Timings faster = new Timings(WritePath.BUFFERED_FDATASYNC, List.of(50L, 140L, 150L, 900L));
        assertThat(WritePathChoice.byTimings(List.of(direct, lucky)).path())
                .isEqualTo(WritePath.DIRECT_DSYNC);
        assertThat(WritePathChoice.byTimings(List.of(direct, faster)).path())
                .isEqualTo(WritePath.BUFFERED_FDATASYNC);
    }

    @Test
    void fullDiskIsNotMeasuredAndIoErrorsAreThrown() throws IOException {
        disk.faults().capacity(0);
        assertThat(choose()).isEqualTo(new WritePathChoice(WritePath.DIRECT_DSYNC, List.of()));
        disk.faults().capacity(1 << 30);
        disk.faults().fail(CallKind.SYNC, 5, Errno.EIO);
        assertThatThrownBy(this::choose)
                .isInstanceOfSatisfying(
                        PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EIO));
        assertThat(disk.list(WAL)).isEmpty();
        assertThat(disk.openFileCount()).isZero();
    }

    @Test
    void openingALogOnASlowDiskMeasuresOnlyBriefly() throws IOException {
        Path directory = WAL.resolve("log");
        WalOptions small = OPTIONS.withSegmentBytes(1 << 16);
        WriteAheadLog.create(disk, clock, directory, new byte[] {1}, small).close();
        Predicate<Path> isProbe = path -> path.getFileName().toString().startsWith("probe-");
        for (int sync = 1; sync <= 100; sync++) {
            disk.faults().stall(CallKind.SYNC, isProbe, sync, () -> clock.advance(100_000_000));
        }
        long start = clock.wallMillis();
        WriteAheadLog.open(disk, clock, directory, SnapshotMark.START, 0, small).close();
        assertThat(clock.wallMillis() - start).isBetween(300L, 400L);
    }

    /** A start must not take long just to find the best way to write. */
    @ParameterizedTest
    @ValueSource(longs = {300, 1100})
    void measuringAVerySlowDiskEndsAfterTwoSeconds(long syncMillis) throws IOException {
        long limitMillis = 2000;
        for (int sync = 1; sync <= 100; sync++) {
            disk.faults().stall(CallKind.SYNC, sync, () -> clock.advance(syncMillis * 1_000_000));
        }
        long start = clock.wallMillis();
        assertThat(choose()).isEqualTo(new WritePathChoice(WritePath.DIRECT_DSYNC, List.of()));
        assertThat(clock.wallMillis() - start).isBetween(limitMillis, limitMillis + syncMillis);
        assertThat(disk.list(WAL)).isEmpty();
    }

    @Test
    void everyPathWorksOnTheRealDisk(@TempDir Path directory) throws IOException {
        WritePathChoice choice =
                WritePathChoice.choose(
                        new LinuxDisk(),
                        new SystemClock(),
                        directory,
                        OPTIONS,
                        WritePathChoice.CREATE_LIMIT_NANOS);
        assertThat(choice.figures()).isNotEmpty().allMatch(figure -> figure.medianNanos() > 0);
        assertThat(directory).isEmptyDirectory();
    }
}
