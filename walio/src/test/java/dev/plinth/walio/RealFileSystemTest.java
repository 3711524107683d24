package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.image.MountedImage;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs the log on real file systems with every write path, and reads it back from the device. */
@Timeout(180)
class RealFileSystemTest {
    private static final int ENTRIES = 40;
    private static final WalOptions SMALL = WalOptions.defaults().withSegmentBytes(16 * 4096);

    @TempDir Path directory;

    private final LinuxDisk disk = new LinuxDisk();

    @ParameterizedTest
    @EnumSource(MountedImage.Kind.class)
    void committedEntriesSurviveARemount(MountedImage.Kind kind)
            throws IOException, InterruptedException {
        try (MountedImage image = new MountedImage(directory, kind)) {
            List<byte[]> written = new ArrayList<>();
            Path wal = image.path().resolve("wal");
            try (WriteAheadLog log =
                    WriteAheadLog.create(
                            disk, new SystemClock(), wal, new byte[] {8, 1, 16, 2}, SMALL)) {
                append(log, written);
            }
            for (WritePath path : WritePath.values()) {
                image.remount();
                try (WriteAheadLog log = open(wal, SMALL.withWritePath(path))) {
                    assertThat(bytes(log)).isDeepEqualTo(written.toArray(byte[][]::new));
                    append(log, written);
                    assertThat(log.segments()).hasSizeGreaterThan(1);
                }
            }
            image.remount();
            try (WriteAheadLog log = open(wal, SMALL)) {
                assertThat(bytes(log)).isDeepEqualTo(written.toArray(byte[][]::new));
            }
        }
    }

    @Test
    void whoeverHasLinkedOrOpenedAFinishedSegmentKeepsItUnchanged() throws IOException {
        Path wal = directory.resolve("wal");
        WalOptions options = SMALL.withBackgroundFiller(false);
        List<byte[]> written = new ArrayList<>();
        try (WriteAheadLog log =
                WriteAheadLog.create(disk, new SystemClock(), wal, new byte[] {8, 1}, options)) {
            while (log.segments().size() < 4) {
                append(log, written);
            }
            List<Path> segments = log.segments();
            byte[] linked = Files.readAllBytes(segments.get(0));
            byte[] opened = Files.readAllBytes(segments.get(1));
            Path link = Files.createLink(directory.resolve("link"), segments.get(0));
            try (InputStream reader = Files.newInputStream(segments.get(1))) {
                log.releaseTo(written.size());
                assertThat(log.purge(1)).containsAll(segments.subList(0, 2));
                for (int i = 0; i < 3; i++) {
                    append(log, written);
                }
                assertThat(link).hasBinaryContent(linked);
                assertThat(reader).hasBinaryContent(opened);
            }
        }
    }

    private WriteAheadLog open(Path wal, WalOptions options) throws IOException {
        return WriteAheadLog.open(disk, new SystemClock(), wal, SnapshotMark.START, 0, options);
    }

    private static byte[][] bytes(WriteAheadLog log) {
        return log.replay().entries().stream().map(LogEntry::bytes).toArray(byte[][]::new);
    }

    private static void append(WriteAheadLog log, List<byte[]> written) throws IOException {
        for (int i = 0; i < ENTRIES; i++) {
            long index = written.size() + 1L;
            byte[] entry = TestRecords.entry(1, index, new byte[100 * i]);
            log.appendEntry(index, entry, 0, entry.length);
            log.appendState(TestRecords.state(1, 1, index));
            log.commit();
            written.add(entry);
        }
    }
}
