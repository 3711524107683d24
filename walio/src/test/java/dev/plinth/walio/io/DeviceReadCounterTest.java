package dev.plinth.walio.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A reader skips a check while the count stays the same, so the count must never be a guess. */
class DeviceReadCounterTest {
    @TempDir Path disk;

    @BeforeEach
    void makeADisk() throws IOException {
        Files.writeString(Files.createDirectory(disk.resolve("queue")).resolve("iostats"), "1\n");
        Files.writeString(disk.resolve("stat"), "     120        0     4096       31        7\n");
    }

    @Test
    void followsTheSectorsUntilItIsClosed() throws IOException {
        DeviceReadCounter counter = new DeviceReadCounter(disk);
        try (counter) {
            assertThat(counter.sectorsRead()).isEqualTo(4096);
            Files.writeString(disk.resolve("stat"), "76278640 207099 252164882000 541426\n");
            assertThat(counter.sectorsRead()).isEqualTo(252_164_882_000L);
        }
        assertThat(counter.sectorsRead()).isEqualTo(Mapping.UNKNOWN);
    }

    @Test
    void partitionHasItsOwnCountAndTheSwitchOfItsDisk(@TempDir Path links) throws IOException {
        Path partition = Files.createDirectory(disk.resolve("sda1"));
        Files.writeString(partition.resolve("partition"), "1\n");
        Files.writeString(partition.resolve("stat"), "1 0 8 0\n");
        Path link = Files.createSymbolicLink(links.resolve("8:1"), partition);
        assertThat(sectorsOf(link)).isEqualTo(8);

        Files.writeString(disk.resolve("queue/iostats"), "0\n");
        assertThat(sectorsOf(link)).isEqualTo(Mapping.UNKNOWN);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "0 0 0 0\n", "1 2\n", "1 2 34"})
    void zeroOrIncompleteCountIsUnknown(String stat) throws IOException {
        Files.writeString(disk.resolve("stat"), stat);
        assertThat(sectorsOf(disk)).isEqualTo(Mapping.UNKNOWN);
    }

    @Test
    void missingDeviceOrCountIsUnknown() throws IOException {
        assertThat(sectorsOf(disk.resolve("0:31"))).isEqualTo(Mapping.UNKNOWN);
        Files.delete(disk.resolve("stat"));
        assertThat(sectorsOf(disk)).isEqualTo(Mapping.UNKNOWN);
    }

    private static long sectorsOf(Path device) {
        try (DeviceReadCounter counter = new DeviceReadCounter(device)) {
            return counter.sectorsRead();
        }
    }
}
