package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.PowerLossException;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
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
        WritePathChoice choice = WritePathChoice.make(disk, clock, WAL, OPTIONS);
        return new SegmentAllocator(disk, clock, WAL, OPTIONS, choice, () -> false);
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

    private void addSpares(SegmentAllocator allocator, int count) throws IOException {
        for (int i = 0; i < count; i++) {
            Path file = SpareSegments.nameFor(WAL.resolve(new SegmentName(i, i).fileName()));
            disk.putDurableFile(file, new byte[SEGMENT_BYTES]);
            allocator.recycle(file);
        }
    }

    private void addSpareWithRecords(SegmentAllocator allocator, int bytes) throws IOException {
        byte[] records = new byte[bytes];
        Arrays.fill(records, (byte) 7);
        Path spare = SpareSegments.nameFor(WAL.resolve(new SegmentName(0, 0).fileName()));
        disk.putDurableFile(spare, records);
        allocator.recycle(spare);
    }

    private int recordBytesInNext() throws IOException {
        int count = 0;
        for (byte value : disk.content(NEXT)) {
            count += value == 0 ? 0 : 1;
        }
        return count;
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
                allocator.committed(position);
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
            for (int left = FillPace.SMALL_COMMITS_AFTER_FLOOD; left >= 0; left--) {
                allocator.committed(SEGMENT_BYTES - left * 4096L);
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
            for (int small = 0; small < FillPace.SMALL_COMMITS_AFTER_FLOOD; small++) {
                allocator.committed(position);
                assertThat(doDueWork(allocator)).isZero();
                position += 4096;
            }
            allocator.committed(position);
            assertThat(doDueWork(allocator)).isPositive();
            assertThat(complete.getCount()).isZero();
        }
    }

    @Test
    void afterOnlyLargeCommitsTheRestIsReservedBeforeTheLogNeedsIt() throws IOException {
        CountDownLatch complete = completion(NEXT);
        try (SegmentAllocator allocator = allocator()) {
            var _ = doDueWork(allocator);
            allocator.committed(SEGMENT_BYTES - 4096);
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
    void aSteadyLoadFreesNoFile() throws IOException {
        WalOptions small = OPTIONS.withSegmentBytes(16 << 10).withBackgroundFiller(false);
        AtomicInteger removals = new AtomicInteger();
        try (WriteAheadLog log = WriteAheadLog.create(disk, clock, WAL, METADATA, small)) {
            disk.faults().stall(CallKind.REMOVE, 1, removals::incrementAndGet);
            for (int i = 1; i <= 30; i++) {
                commit(log, i, 16 << 10);
                if (i % 3 == 0) {
                    log.releaseTo(i);
                    log.purge(2);
                    assertThat(disk.list(WAL)).filteredOn(SegmentName::hasSuffix).hasSize(2);
                }
            }
            assertThat(removals).hasValue(0);
        }
    }

    @Test
    void unusedFilesShrinkInStepsUntilOneIsLeft() throws IOException {
        try (SegmentAllocator allocator = allocator()) {
            allocator.committed(SEGMENT_BYTES);
            doDueWork(allocator);
            addSpares(allocator, 3);
            clock.advance(SegmentAllocator.SHRINK_PAUSE_NANOS);
            assertThat(doDueWork(allocator)).as("kept until the next purge").isZero();
            allocator.beginPurge();
            for (long left = 4L * SEGMENT_BYTES; left > 2L * SEGMENT_BYTES; ) {
                assertThat(doDueWork(allocator)).isEqualTo(1);
                left -= SpareSegments.STEP_BYTES;
                assertThat(bytesOnDisk()).isEqualTo(left);
                clock.advance(SegmentAllocator.SHRINK_PAUSE_NANOS);
            }
            assertThat(doDueWork(allocator)).isZero();
            assertThat(disk.list(WAL)).hasSize(2);
        }
        assertThat(disk.list(WAL)).isEmpty();
    }

    /** On a file system that discards, a truncation of a whole segment would stop all logs. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRecycledSegmentThatIsNeededEarlyLosesItsRecordsButNotItsBlocks(boolean canZeroRanges)
            throws IOException {
        try (SegmentAllocator allocator = allocator()) {
            addSpareWithRecords(allocator, SEGMENT_BYTES);
            AtomicInteger truncations = new AtomicInteger();
            disk.faults().stall(CallKind.TRUNCATE, NEXT::equals, 1, truncations::incrementAndGet);
            if (!canZeroRanges) {
                disk.faults().refuseAllocate();
            }
            allocator.start(0, SEGMENT_BYTES);
            allocator.take().file().close();
            assertThat(disk.content(NEXT)).isEqualTo(new byte[SEGMENT_BYTES]);
            assertThat(truncations).hasValue(canZeroRanges ? 0 : 1);
        }
    }

    /** A disk that discards them would stop for all of its users. */
    @ParameterizedTest
    @ValueSource(ints = {1, SegmentDraft.RECYCLED_PARTS})
    void underLargeCommitsARecycledFileLosesItsRecordsInSmallSteps(int timesAsLong)
            throws IOException {
        int segmentBytes = 4 << 20;
        int stepBytes = timesAsLong * SegmentDraft.DROPPED_PIECE_BYTES;
        WalOptions options = OPTIONS.withSegmentBytes(segmentBytes);
        WritePathChoice choice = WritePathChoice.make(disk, clock, WAL, options);
        CountDownLatch complete = completion(NEXT);
        try (var allocator = new SegmentAllocator(disk, clock, WAL, options, choice, () -> false)) {
            addSpareWithRecords(allocator, timesAsLong * segmentBytes);
            int left = timesAsLong * segmentBytes;
            for (long position = 0; complete.getCount() > 0; position += 400_000) {
                assertThat(position).isLessThan(segmentBytes);
                allocator.committed(position);
                var _ = doDueWork(allocator);
                int now = recordBytesInNext();
                assertThat(left - now).as("at %d", position).isLessThanOrEqualTo(stepBytes);
                left = now;
            }
            assertThat(left).isZero();
            assertThat(disk.content(NEXT).length).isEqualTo(segmentBytes);
        }
    }

    /** A log that writes 100 MB a second fills so many segments between two purges. */
    @Test
    void thePurgeOfAFloodedLogFreesNothingAtOnce() throws IOException {
        try (SegmentAllocator allocator = allocator()) {
            addSpares(allocator, 48);
            assertThat(disk.list(WAL)).hasSize(48);
        }
    }

    @Test
    void aFileIsDeletedAtOnceIfThereAreTooManyOrItCannotBeOpened() throws IOException {
        try (SegmentAllocator allocator = allocator()) {
            addSpares(allocator, SpareSegments.FILES_MAX + 1);
            assertThat(disk.list(WAL)).hasSize(SpareSegments.FILES_MAX);
            clock.advance(SegmentAllocator.SHRINK_PAUSE_NANOS);
            disk.faults().fail(CallKind.OPEN, 1, Errno.EMFILE);
            assertThat(allocator.step()).isTrue();
            assertThat(disk.list(WAL)).hasSize(SpareSegments.FILES_MAX - 1);
        }
    }

    @Test
    void aNearlyFullDiskGetsThePurgedSpaceAtOnce() throws IOException {
        WalOptions small = OPTIONS.withSegmentBytes(16 << 10).withBackgroundFiller(false);
        try (WriteAheadLog log = WriteAheadLog.create(disk, clock, WAL, METADATA, small)) {
            for (int i = 1; i <= 6; i++) {
                commit(log, i, 16 << 10);
            }
            log.releaseTo(6);
            disk.faults().capacity(bytesOnDisk() + (32 << 10));
            assertThat(log.purge(2)).hasSize(4);
            assertThat(disk.list(WAL)).filteredOn(name -> name.endsWith(".tmp")).hasSize(1);
        }
    }

    @Test
    void aDiskThatHasFilledUpGetsTheSpareFilesWithTheNextPurge() throws IOException {
        try (SegmentAllocator allocator = allocator()) {
            addSpares(allocator, SpareSegments.KEPT_MAX);
            disk.faults().capacity(bytesOnDisk());
            allocator.beginPurge();
            assertThat(bytesOnDisk()).isEqualTo(SEGMENT_BYTES);
        }
    }

    /** The server refuses writes long before the disk is full. */
    @Test
    void aDiskWithLittleRoomKeepsFewSpareFiles() throws IOException {
        try (SegmentAllocator allocator = allocator()) {
            addSpares(allocator, 12);
            disk.faults().capacity(bytesOnDisk() + 32L * SEGMENT_BYTES);
            allocator.beginPurge();
            assertThat(disk.list(WAL)).hasSize(SpareSegments.FEW_FILES_MAX);
        }
    }

    /** That is what people do when a disk is full. */
    @Test
    void spareFilesMayBeDeletedByHand() throws IOException {
        CountDownLatch complete = completion(NEXT);
        try (SegmentAllocator allocator = allocator()) {
            addSpares(allocator, 2);
            deleteSpares();
            allocator.committed(SEGMENT_BYTES);
            doDueWork(allocator);
            assertThat(complete.getCount()).isZero();
            addSpares(allocator, 1);
            deleteSpares();
        }
    }

    private void deleteSpares() throws IOException {
        for (String name : disk.list(WAL)) {
            if (name.startsWith("recycled-")) {
                disk.unlink(WAL.resolve(name));
            }
        }
    }

    /** Two renames, a truncation and a removal, and each of them may be the last call. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aPowerLossDuringAPurgeLeavesOnlyWholeSegments(boolean isKilled) throws IOException {
        int bytes = (int) SpareSegments.STEP_BYTES + 4096;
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
