package dev.plinth.walio.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileReferencesTest {
    private final Disk disk = new LinuxDisk();
    private Path path;
    private DiskFile file;

    @TempDir Path directory;

    @BeforeEach
    void open() throws IOException {
        path = Files.write(directory.resolve("file"), new byte[4096]);
        file = disk.open(path, 0, OpenFlag.WRITE);
        String type = Files.getFileStore(directory).type();
        assumeTrue(Set.of("ext4", "xfs", "btrfs", "tmpfs").contains(type));
    }

    @AfterEach
    void close() throws IOException {
        file.close();
    }

    @Test
    void eachNameIsAReference() throws IOException {
        Path link = Files.createLink(directory.resolve("link"), path);
        disk.unlink(path);
        assertThat(file.isLastReference()).isFalse();
        disk.unlink(link);
        assertThat(file.isLastReference()).isTrue();
        assertThat(file.isLastReference()).isTrue();
    }

    @Test
    void readerIsAReference() throws IOException {
        try (DiskFile _ = disk.open(path, 0, OpenFlag.READ)) {
            disk.unlink(path);
            assertThat(file.isLastReference()).isFalse();
        }
        assertThat(file.isLastReference()).isTrue();
    }

    @Test
    void mappingIsAReferenceAfterItsFileIsClosed() throws IOException {
        Mapping mapping;
        try (DiskFile reader = disk.open(path, 0, OpenFlag.READ)) {
            mapping = reader.map(0, 4096, false);
        }
        try (mapping) {
            disk.unlink(path);
            assertThat(file.isLastReference()).isFalse();
        }
        assertThat(file.isLastReference()).isTrue();
    }

    @Test
    void otherProcessIsAReference() throws Exception {
        Process other = new ProcessBuilder("cat").redirectOutput(path.toFile()).start();
        try {
            disk.unlink(path);
            assertThat(file.isLastReference()).isFalse();
        } finally {
            other.getOutputStream().close();
            assertThat(other.waitFor()).isZero();
        }
        assertThat(file.isLastReference()).isTrue();
    }
}
