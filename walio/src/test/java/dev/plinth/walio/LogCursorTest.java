package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class LogCursorTest {
    private static final Path WAL = Path.of("/wal");

    private final SimulatedDisk disk = new SimulatedDisk();

    /** Term 2 overwrites the entries from 41 on, which are in several segments. */
    private WriteAheadLog overwrittenLog() throws IOException {
        WalOptions options =
                WalOptions.defaults().withSegmentBytes(16 << 10).withBackgroundFiller(false);
        WriteAheadLog log =
                WriteAheadLog.create(disk, new TestClock(), WAL, new byte[] {8, 1, 16, 2}, options);
        append(log, 1, 1, 80);
        append(log, 2, 41, 100);
        return log;
    }

    private static void append(WriteAheadLog log, long term, long first, long last)
            throws IOException {
        for (long index = first; index <= last; index++) {
            byte[] entry = TestRecords.entry(term, index, new byte[1000]);
            log.appendEntry(index, entry, 0, entry.length);
            log.commit();
        }
    }

    private static long termOf(long index) {
        return index <= 40 ? 1 : 2;
    }

    @Test
    void skipsOverwrittenEntriesWhereverItBegins() throws IOException {
        try (WriteAheadLog _ = overwrittenLog()) {
            for (long first = 1; first <= 100; first += 7) {
                LogCursor cursor = new LogCursor(disk, WAL, first);
                for (long next = first; next <= 100; ) {
                    List<LogEntry> entries = cursor.read(100, 9500, LogCursorTest::termOf);
                    assertThat(entries).hasSizeBetween(1, 10);
                    for (LogEntry entry : entries) {
                        assertThat(entry.bytes())
                                .isEqualTo(TestRecords.entry(termOf(next), next, new byte[1000]));
                        next++;
                    }
                }
            }
        }
    }

    @Test
    void continuesWithEntriesThatWereAppendedSince() throws IOException {
        try (WriteAheadLog log = overwrittenLog()) {
            LogCursor cursor = new LogCursor(disk, WAL, 99);
            assertThat(cursor.read(100, Long.MAX_VALUE, LogCursorTest::termOf)).hasSize(2);
            append(log, 2, 101, 140);

            assertThat(cursor.read(140, Long.MAX_VALUE, LogCursorTest::termOf)).hasSize(40);
            assertThatThrownBy(() -> cursor.read(141, 1, LogCursorTest::termOf))
                    .hasMessageContaining("entry 141 is not in /wal");
        }
    }

    @Test
    void failsIfItsSegmentWasDeleted() throws IOException {
        try (WriteAheadLog log = overwrittenLog()) {
            LogCursor cursor = new LogCursor(disk, WAL, 1);
            assertThat(cursor.read(100, 1, LogCursorTest::termOf)).hasSize(1);
            log.releaseTo(100);
            assertThat(log.purge(1)).isNotEmpty();

            assertThatThrownBy(() -> cursor.read(100, 1, LogCursorTest::termOf))
                    .isInstanceOf(IOException.class);
        }
    }
}
