package dev.plinth.walio;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A log on a disk that is written in Java needs neither Linux nor native access. */
class WithoutNativeCallsTest {
    @Test
    @Timeout(120)
    void logZeroesItsSegmentsAndGrowsItsBuffer() throws Exception {
        Process java =
                new ProcessBuilder(
                                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                                "--illegal-native-access=deny",
                                "-XX:TieredStopAtLevel=1",
                                "-cp",
                                System.getProperty("java.class.path"),
                                Program.class.getName())
                        .redirectErrorStream(true)
                        .start();
        String output = new String(java.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(java.waitFor()).as(output).isZero();
        assertThat(output).contains("entries: 1");
    }

    static final class Program {
        private Program() {}

        public static void main(String[] arguments) throws IOException {
            SimulatedDisk disk = new SimulatedDisk();
            Path wal = Path.of("/wal");
            WalOptions options =
                    WalOptions.defaults()
                            .withSegmentBytes(2 << 20)
                            .withBackgroundFiller(false)
                            .withWritePath(WritePath.DIRECT_DSYNC);
            try (WriteAheadLog log =
                    WriteAheadLog.create(disk, new TestClock(), wal, new byte[] {8, 1}, options)) {
                byte[] entry = TestRecords.entry(1, 1, new byte[1 << 20]);
                log.appendEntry(1, entry, 0, entry.length);
            }
            System.out.println(
                    "entries: " + Replay.read(disk, wal, SnapshotMark.START).entries().size());
        }
    }
}
