package dev.plinth.server.pem;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CredentialFilesTest {
    private static final String REFUSAL = ": larger than 32 MiB, so not a certificate, key or CRL";

    @TempDir Path dir;

    @Test
    void fileOfTheLargestSizeIsRead() throws IOException {
        assertThat(CredentialFiles.read(sparseFile(CredentialFiles.FILE_BYTES_MAX)).length)
                .isEqualTo(CredentialFiles.FILE_BYTES_MAX);
    }

    @Test
    void largerFileIsRefused() throws IOException {
        for (long size : new long[] {CredentialFiles.FILE_BYTES_MAX + 1L, 1L << 32}) {
            Path file = sparseFile(size);
            assertThatThrownBy(() -> CredentialFiles.read(file)).hasMessage(file + REFUSAL);
        }
    }

    @Test
    void endlessSpecialFileIsRefused() {
        assertThatThrownBy(() -> CredentialFiles.read(Path.of("/dev/zero")))
                .hasMessage("/dev/zero" + REFUSAL);
    }

    private Path sparseFile(long size) throws IOException {
        Path path = dir.resolve("ca.pem");
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
            file.setLength(size);
        }
        return path;
    }
}
