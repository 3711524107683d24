package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.WriteAheadLog.ClosedLog;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ResumedLogTest {
    private static final byte[] METADATA = {8, 1, 16, 2};
    private static final byte[] MEMBERS = {8, 1};
    private static final Path WAL = Path.of("/member/wal");
    private static final WalOptions OPTIONS =
            WalOptions.defaults()
                    .withSegmentBytes(3 << 20)
                    .withBufferBytes(256 << 10)
                    .withBackgroundFiller(false)
                    .withWritePath(WritePath.BUFFERED_DSYNC);

    private final Clock clock = new TestClock();
    private final SimulatedDisk disk = new SimulatedDisk();

    private long term = 1;
    private long last;
    private long committed;

    ResumedLogTest() {
        disk.makeDurableDirectory(Path.of("/member"));
    }

    private WriteAheadLog create(WalOptions options) throws IOException {
        return WriteAheadLog.create(disk, clock, WAL, METADATA, options);
    }

    private Optional<WriteAheadLog> resume(ClosedLog closed, long requiredIndex)
            throws IOException {
        return WriteAheadLog.resume(disk, clock, WAL, closed, requiredIndex, OPTIONS);
    }

    private void append(WriteAheadLog log, int bytes) throws IOException {
        byte[] entry = TestRecords.entry(term, ++last, new byte[bytes]);
        log.appendEntry(last, entry, 0, entry.length);
    }

    /**
     * What a follower's log gets: entries, some of which a new leader replaces, states and marks.
     */
    private void write(WriteAheadLog log, Random random) throws IOException {
        for (int step = random.nextInt(4) * random.nextInt(30); step > 0; step--) {
            switch (random.nextInt(10)) {
                case 0, 1 -> {
                    committed = random.nextLong(committed, last + 1);
                    log.appendState(TestRecords.state(term, 1, committed));
                }
                case 2 -> {
                    if (committed > log.markIndex()) {
                        log.appendSnapshot(new SnapshotMark(committed, 1, MEMBERS));
                    }
                }
                case 3 -> {
                    term++;
                    last = random.nextLong(committed, last + 1);
                    append(log, 10);
                }
                default -> append(log, random.nextInt(120_000));
            }
            if (random.nextBoolean()) {
                log.commit();
            }
        }
    }

    private static List<String> content(Replay replay) {
        return replay.entries().stream()
                .map(entry -> entry.index() + ":" + Arrays.hashCode(entry.bytes()))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void hasTheSameContentAsAWholeReplay(long seed) throws IOException {
        Random random = new Random(seed);
        int shortened = 0;
        WriteAheadLog log = create(OPTIONS);
        for (int round = 0; round < 20; round++) {
            write(log, random);
            log.close();
            ClosedLog closed = log.closedLog().orElseThrow();
            shortened += closed.replayOffset() > 0 ? 1 : 0;
            Replay whole = Replay.read(disk, WAL, SnapshotMarks.valid(disk, WAL).getLast());

            log = resume(closed, last).orElseThrow();
            Replay resumed = log.replay();
            assertThat(content(resumed)).isEqualTo(content(whole));
            assertThat(resumed.lastIndex()).isEqualTo(last);
            assertThat(resumed.lastSavedIndex()).isEqualTo(whole.lastSavedIndex());
            assertThat(resumed.state().map(state -> Arrays.toString(state.bytes())))
                    .isEqualTo(whole.state().map(state -> Arrays.toString(state.bytes())));
            assertThat(log.metadata()).isEqualTo(METADATA);
        }
        log.close();
        assertThat(shortened).isPositive();
    }

    @Test
    void logThatIsNotAsDescribedIsLeftToAWholeRecovery() throws IOException {
        WriteAheadLog first = create(OPTIONS);
        append(first, 10);
        assertThat(first.closedLog()).isEmpty();
        first.close();
        ClosedLog closed = first.closedLog().orElseThrow();
        assertThat(resume(closed, 2)).isEmpty();
        try (WriteAheadLog second = resume(closed, 1).orElseThrow()) {
            append(second, 10);
        }

        assertThat(resume(closed, 1)).isEmpty();
        WriteAheadLog.open(disk, clock, WAL, SnapshotMark.START, 2, OPTIONS).close();
    }

    @Test
    void logWithoutSyncsVouchesForNothing() throws IOException {
        WriteAheadLog log = create(OPTIONS.withSync(false));
        log.close();
        assertThat(log.closedLog()).isEmpty();
    }
}
