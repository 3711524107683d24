package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.io.AllocateMode;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.PowerLossException;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The log fills and frees its files in small steps. Most tests do the filler thread's work. */
@Timeout(60)
class BackgroundWorkTest {
    private static final Path WAL = Path.of("/wal");
    private static final Path NEXT = WAL.resolve("0.tmp");
    private static final byte[] METADATA = {8, 1};
    private static final int SEGMENT_BYTES = 1 << 20;
    private static final WalOptions OPTIONS =
            WalOptions.defaults()
                    .withSegmentBytes(SEGMENT_BYTES)
                    .withWritePath(WritePath.DIRECT_DSYNC);

    private final TestClock clock = new TestClock();
    private SimulatedDisk disk = new SimulatedDisk();

    BackgroundWorkTest() {
        disk.makeDurableDirectory(WAL);
    }

    private SegmentAllocator allocator() throws IOException {
        WritePathChoice choice =
                WritePathChoice.choose(
                        disk, clock, WAL, OPTIONS, WritePathChoice.CREATE_LIMIT_NANOS);
        return new SegmentAllocator(disk, clock, WAL, OPTIONS, choice);
    }

    private static int doDueWork(SegmentAllocator allocator) throws IOException {
        int steps = 0;
        while (allocator.step()) {
            steps++;
        }
        return steps;
    }

    private CountDownLatch completion(Path file) {
        CountDownLatch synced = new CountDownLatch(1);
        disk.faults().stall(CallKind.SYNC, file::equals, 1, synced::countDown);
        return synced;
    }

    private void addPurged(SegmentAllocator allocator, int count) throws IOException {
        for (int i = 0; i < count; i++) {
            allocator.free(deletedFile(SEGMENT_BYTES));
        }
    }

    private DiskFile deletedFile(long bytes) throws IOException {
        Path path = WAL.resolve("purged");
        DiskFile file = disk.open(path, Disk.OWNER_FILE, OpenFlag.WRITE, OpenFlag.CREATE);
        file.fallocate(AllocateMode.EXTEND, 0, bytes);
        disk.unlink(path);
        return file;
    }

    private long bytesOnDisk() throws IOException {
        long bytes = 0;
        for (String name : disk.list(WAL)) {
            bytes += disk.content(WAL.resolve(name)).length;
        }
        return bytes;
    }

    private static void commit(WriteAheadLog log, long index, int bytes) throws IOException {
        byte[] entry = TestRecords.entry(1, index, new byte[bytes]);
        log.appendEntry(index, entry, 0, entry.length);
        log.commit();
    }

    @Test
    void zerosFollowTheLogAndAreCompleteHalfwayThroughItsSegment() throws IOException {
        CountDownLatch complete = completion(NEXT);
        try (SegmentAllocator allocator = allocator()) {
            int pieces = doDueWork(allocator);
            assertThat(pieces).isEqualTo(1);
            assertThat(bytesOnDisk()).as("reserved at once").isEqualTo(SEGMENT_BYTES);
            for (long position = 4096; position <= SEGMENT_BYTES / 2; position += 4096) {
                allocator.onCommit(position);
                int steps = doDueWork(allocator);
                assertThat(steps).isLessThanOrEqualTo(1);
                pieces += steps;
            }
            assertThat(pieces).isEqualTo(SEGMENT_BYTES / FillPace.SMALL_PIECE_BYTES);
            assertThat(complete.getCount()).isZero();
        }
    }

    @Test
    void aBurstGetsLargePieces() throws IOException {
        CountDownLatch complete = completion(NEXT);
        try (SegmentAllocator allocator = allocator()) {
            for (int left = FillPace.SMALL_COMMITS_TO_END_FLOOD; left >= 0; left--) {
                allocator.onCommit(SEGMENT_BYTES - left * 4096L);
            }
            assertThat(doDueWork(allocator)).isEqualTo(SEGMENT_BYTES / FillPace.LARGE_PIECE_BYTES);
            assertThat(complete.getCount()).isZero();
        }
    }

    @Test
    void largeCommitsGetNoZerosUntilSeveralSmallOnesHaveCome() throws IOException {
        CountDownLatch complete = completion(NEXT);
        try (SegmentAllocator allocator = allocator()) {
            var _ = doDueWork(allocator);
            long position = SEGMENT_BYTES / 2;
            for (int small = 0; small < FillPace.SMALL_COMMITS_TO_END_FLOOD; small++) {
                allocator.onCommit(position);
                assertThat(doDueWork(allocator)).isZero();
                position += 4096;
            }
            allocator.onCommit(position);
            assertThat(doDueWork(allocator)).isPositive();
            assertThat(complete.getCount()).isZero();
        }
    }

    @Test
    void afterOnlyLargeCommitsTheRestIsReservedBeforeTheLogNeedsIt() throws IOException {
        CountDownLatch complete = completion(NEXT);
        try (SegmentAllocator allocator = allocator()) {
            var _ = doDueWork(allocator);
            allocator.onCommit(SEGMENT_BYTES - 4096);
            assertThat(doDueWork(allocator)).isOne();
            assertThat(complete.getCount()).isZero();
            assertThat(bytesOnDisk()).isEqualTo(SEGMENT_BYTES);
        }
    }

    @Test
    void anIdleLogGetsItsNextSegmentToo() throws IOException {
        CountDownLatch complete = completion(NEXT);
        try (SegmentAllocator allocator = allocator()) {
            doDueWork(allocator);
            while (complete.getCount() > 0) {
                clock.advance(FillPace.IDLE_NANOS);
                assertThat(doDueWork(allocator)).isEqualTo(1);
            }
        }
    }

    @Test
    void aReopenedLogSpreadsTheZerosOverTheRestOfItsSegment() {
        FillPace pace = new FillPace(SEGMENT_BYTES);
        pace.begin(SEGMENT_BYTES / 2);
        assertThat(pace.takePiece(SEGMENT_BYTES / 2, 0)).isZero();
        assertThat(pace.advanceTo(SEGMENT_BYTES * 5 / 8 - 1)).isFalse();
        assertThat(pace.advanceTo(SEGMENT_BYTES * 5 / 8)).isTrue();
        assertThat(pace.takePiece(SEGMENT_BYTES / 2, 0)).isEqualTo(FillPace.SMALL_PIECE_BYTES);
        assertThat(pace.advanceTo(SEGMENT_BYTES)).as("the filler is awake").isFalse();
    }

    @Test
    void commitsDriveTheFillerThread() throws Exception {
        CountDownLatch complete = completion(WAL.resolve("1.tmp"));
        try (WriteAheadLog log = WriteAheadLog.create(disk, clock, WAL, METADATA, OPTIONS)) {
            for (int i = 1; log.position() < SEGMENT_BYTES / 2; i++) {
                commit(log, i, 20_000);
            }
            complete.await();
        }
    }

    @Test
    void purgedFilesShrinkInSteps() throws IOException {
        try (SegmentAllocator allocator = allocator()) {
            allocator.onCommit(SEGMENT_BYTES);
            doDueWork(allocator);
            addPurged(allocator, 3);
            for (long left = 3L * SEGMENT_BYTES; left > 0; left -= PurgedSegments.STEP_BYTES) {
                assertThat(disk.deletedBytes()).isEqualTo(left);
                clock.advance(allocator.idleNanosMax());
                assertThat(doDueWork(allocator)).isOne();
            }
            assertThat(disk.deletedBytes()).isZero();
        }
    }

    /** A log that writes 100 MB a second fills so many segments between two purges. */
    @Test
    void theFilesOfAFloodedLogAreFreedGraduallyAndBeforeTheNextPurge() throws IOException {
        PurgedSegments purged = new PurgedSegments(WalOptions.SEGMENT_BYTES);
        for (int i = 0; i < 48; i++) {
            purged.add(deletedFile(WalOptions.SEGMENT_BYTES));
        }
        long nanos = 0;
        while (purged.shrink()) {
            nanos += PurgedSegments.PAUSE_NANOS;
        }
        assertThat(TimeUnit.NANOSECONDS.toSeconds(nanos)).isBetween(15L, 25L);
        assertThat(disk.openFileCount()).isZero();
    }

    @Test
    void aFileIsFreedAtOnceIfThereAreTooManyOrItCannotShrink() throws IOException {
        try (SegmentAllocator allocator = allocator()) {
            addPurged(allocator, PurgedSegments.FILES_MAX + 1);
            assertThat(disk.openFileCount()).isEqualTo(PurgedSegments.FILES_MAX);
            clock.advance(PurgedSegments.PAUSE_NANOS);
            disk.faults().fail(CallKind.TRUNCATE, 1, Errno.ENOSPC);
            assertThat(allocator.step()).isTrue();
            assertThat(disk.openFileCount()).isEqualTo(PurgedSegments.FILES_MAX - 1);
        }
        assertThat(disk.openFileCount()).isZero();
    }

    /** The server refuses writes long before the disk is full. */
    @ParameterizedTest
    @CsvSource({"100, 12", "32, 8", "7, 0"})
    void aDiskWithLittleRoomGetsThePurgedSpaceSooner(long freeSegments, long waitingFiles)
            throws IOException {
        try (SegmentAllocator allocator = allocator()) {
            addPurged(allocator, 12);
            disk.faults().capacity((12 + freeSegments) * SEGMENT_BYTES);
            allocator.beginPurge();
            assertThat(disk.deletedBytes()).isEqualTo(waitingFiles * SEGMENT_BYTES);
        }
    }

    @Test
    void theNextSegmentGetsThePurgedSpaceIfTheDiskHasFilledUp() throws IOException {
        try (SegmentAllocator allocator = allocator()) {
            addPurged(allocator, 2);
            disk.faults().capacity(2L * SEGMENT_BYTES);
            doDueWork(allocator);
            assertThat(allocator.isOutOfSpace()).isFalse();
            assertThat(bytesOnDisk()).isEqualTo(SEGMENT_BYTES);
        }
    }

    /** Each file is removed and then shortened, and each of these calls may be the last one. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aPowerLossDuringAPurgeLeavesOnlyWholeSegments(boolean isKilled) throws IOException {
        int bytes = (int) PurgedSegments.STEP_BYTES + 4096;
        WalOptions options = OPTIONS.withSegmentBytes(bytes).withBackgroundFiller(false);
        try (WriteAheadLog log = WriteAheadLog.create(disk, clock, WAL, METADATA, options)) {
            for (int i = 1; i <= 3; i++) {
                commit(log, i, bytes);
            }
        }
        SimulatedDisk full = disk;
        SnapshotMark last = new SnapshotMark(3, 1, null);
        boolean isComplete = false;
        int call = 0;
        for (; !isComplete; call++) {
            disk = new SimulatedDisk();
            disk.makeDurableDirectory(WAL);
            for (String name : full.list(WAL)) {
                disk.putDurableFile(WAL.resolve(name), full.content(WAL.resolve(name)));
            }
            try (WriteAheadLog log = WriteAheadLog.open(disk, clock, WAL, last, 3, options)) {
                disk.faults().losePowerAtCall(call);
                log.purge(1);
                log.purge(1);
                isComplete = true;
            } catch (PowerLossException _) {
                // The next start must cope with it.
            }
            disk = isKilled ? disk.kill() : disk.crash(call);
            WriteAheadLog.open(disk, clock, WAL, last, 3, options).close();
            List<String> left = disk.list(WAL);
            assertThat(full.list(WAL)).endsWith(left.toArray(String[]::new));
            for (String name : left.subList(0, left.size() - 1)) {
                assertThat(disk.content(WAL.resolve(name)))
                        .isEqualTo(full.content(WAL.resolve(name)));
            }
        }
        assertThat(call).isGreaterThan(4);
    }
}
