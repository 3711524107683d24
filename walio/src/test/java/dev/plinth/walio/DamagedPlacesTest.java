package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Starts with one damaged byte in a log. */
class DamagedPlacesTest {
    private static final Path WAL = Path.of("/wal");
    private static final WalOptions OPTIONS =
            WalOptions.defaults()
                    .withSegmentBytes(16 * 4096)
                    .withBufferBytes(4 * 4096)
                    .withBackgroundFiller(false)
                    .withWritePath(WritePath.DIRECT_DSYNC);

    private final SimulatedDisk disk = new SimulatedDisk();

    private WriteAheadLog create() throws IOException {
        return WriteAheadLog.create(disk, new TestClock(), WAL, new byte[] {8, 1}, OPTIONS);
    }

    private WriteAheadLog open(SnapshotMark from) throws IOException {
        return WriteAheadLog.open(disk, new TestClock(), WAL, from, 0, OPTIONS);
    }

    private static void append(WriteAheadLog log, int index) throws IOException {
        byte[] entry = TestRecords.entry(1, index, new byte[300]);
        log.appendEntry(index, entry, 0, entry.length);
        log.commit();
    }

    private void flip(Path path, long offset, int bits) throws IOException {
        try (Arena arena = Arena.ofConfined();
                DiskFile file = disk.open(path, 0, OpenFlag.READ, OpenFlag.WRITE)) {
            MemorySegment one = arena.allocate(1);
            file.pread(one, offset);
            byte old = one.get(ValueLayout.JAVA_BYTE, 0);
            one.set(ValueLayout.JAVA_BYTE, 0, (byte) (old ^ bits));
            file.pwrite(one, offset);
            file.fsync();
        }
    }

    private long offsetOfRecord(Path path, int number) throws IOException {
        try (DiskFile file = disk.open(path, 0, OpenFlag.READ);
                RecordScanner scanner = new RecordScanner(List.of(file))) {
            for (int i = 0; i < number; i++) {
                assertThat(scanner.next()).isTrue();
            }
            return scanner.offset();
        }
    }

    /** Some of these records cross the end of the megabyte that the scanner reads at a time. */
    @Test
    void dumpGoesOnAfterAWrongCrcInALongSegment() throws IOException {
        int entries = 30;
        byte[] payload = new byte[100_000];
        Arrays.fill(payload, (byte) 1);
        WalOptions options = OPTIONS.withSegmentBytes(4 << 20).withBufferBytes(256 << 10);
        Path segment = WAL.resolve("0000000000000000-0000000000000000.wal");
        try (WriteAheadLog log =
                WriteAheadLog.create(disk, new TestClock(), WAL, new byte[] {8, 1}, options)) {
            for (int i = 1; i <= entries; i++) {
                byte[] entry = TestRecords.entry(1, i, payload);
                log.appendEntry(i, entry, 0, entry.length);
                log.commit();
            }
        }
        flip(segment, payload.length / 2, 2);

        int skipped = 0;
        try (DiskFile file = disk.open(segment, 0, OpenFlag.READ);
                RecordScanner scanner = new RecordScanner(List.of(file))) {
            for (boolean hasMore = true; hasMore; ) {
                try {
                    hasMore = scanner.next();
                } catch (WalException e) {
                    assertThat(e.kind()).isEqualTo(WalException.Kind.CRC_MISMATCH);
                    scanner.skipMismatch();
                    skipped++;
                }
            }
        }
        assertThat(skipped).isEqualTo(entries);
    }

    /** The damaged length ends in the zeros behind the last record, or behind the file. */
    @ParameterizedTest
    @ValueSource(ints = {1, 3})
    void damagedLengthDoesNotHideTheRecordsBehindIt(int byteOfLength) throws IOException {
        Path segment;
        try (WriteAheadLog log = create()) {
            for (int i = 1; i <= 10; i++) {
                append(log, i);
            }
            segment = log.segments().getFirst();
        }
        flip(segment, offsetOfRecord(segment, 7) + byteOfLength, 0x40);
        byte[] before = disk.content(segment);
        assertThatThrownBy(() -> open(SnapshotMark.START))
                .isInstanceOfSatisfying(
                        WalException.class,
                        e -> assertThat(e.kind()).isEqualTo(WalException.Kind.DATA_BEHIND_END));
        assertThat(disk.content(segment)).isEqualTo(before);
    }

    /** Only one record follows the damage, and no other one chains to it. */
    @Test
    void damagedLengthDoesNotHideASingleRecordBehindIt() throws IOException {
        Path segment;
        try (WriteAheadLog log = create()) {
            append(log, 1);
            append(log, 2);
            segment = log.segments().getFirst();
        }
        flip(segment, offsetOfRecord(segment, 4) + 1, 0x40);
        assertThatThrownBy(() -> open(SnapshotMark.START))
                .isInstanceOfSatisfying(
                        WalException.class,
                        e -> assertThat(e.kind()).isEqualTo(WalException.Kind.DATA_BEHIND_END));
    }

    /** A client may store a copy of a log as a value. */
    @Test
    void tornEntryWithRecordsInItsDataIsRepaired() throws IOException {
        Path segment;
        long torn;
        try (WriteAheadLog log = create()) {
            append(log, 1);
            segment = log.segments().getFirst();
            torn = log.position();
            byte[] records = Arrays.copyOf(disk.content(segment), 4096);
            for (int shift = 0; shift < 8; shift++) {
                byte[] value = new byte[8192];
                Arrays.fill(value, (byte) 1);
                System.arraycopy(records, 0, value, shift, 4096 - shift);
                byte[] entry = TestRecords.entry(1, 2 + shift, value);
                log.appendEntry(2 + shift, entry, 0, entry.length);
            }
            log.commit();
        }
        // Keeps the start of the first of these entries.
        try (DiskFile file = disk.open(segment, 0, OpenFlag.READ, OpenFlag.WRITE);
                Arena arena = Arena.ofConfined()) {
            long from = (torn / 512 + 4) * 512;
            file.pwrite(arena.allocate(file.size() - from), from);
            file.fsync();
        }
        try (WriteAheadLog log = open(SnapshotMark.START)) {
            assertThat(log.replay().lastIndex()).isEqualTo(1);
        }
    }

    /** Damage of the length, and of what the next segment's head refers to. */
    @ParameterizedTest
    @CsvSource({"0, 0x01", "3, 0x40", "40, 1"})
    void damageInASegmentBeforeTheLastMarkDoesNotPreventAStart(int byteOfRecord, String bits)
            throws IOException {
        Path oldest;
        int last = 0;
        SnapshotMark mark;
        try (WriteAheadLog log = create()) {
            oldest = log.segments().getFirst();
            while (log.segments().size() < 3) {
                append(log, ++last);
            }
            mark = new SnapshotMark(last, 1, new byte[] {8, 1});
            log.appendState(TestRecords.state(1, 1, last));
            log.appendSnapshot(mark);
            append(log, ++last);
        }
        flip(oldest, offsetOfRecord(oldest, 7) + byteOfRecord, Integer.decode(bits));
        SnapshotMark from = SnapshotMarks.valid(disk, WAL).getLast();
        assertThat(from.index()).isEqualTo(mark.index());
        try (WriteAheadLog log = open(from)) {
            assertThat(log.replay().lastIndex()).isEqualTo(last);
        }
    }
}
