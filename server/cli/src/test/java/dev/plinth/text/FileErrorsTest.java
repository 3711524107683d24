package dev.plinth.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileErrorsTest {
    @TempDir private Path folder;

    @Test
    void namesTheFileAndTheReason() {
        Path missing = folder.resolve("missing");
        IOException error = assertThrows(IOException.class, () -> Files.readString(missing));
        assertThat(FileErrors.text(error)).isEqualTo(missing + ": no such file or directory");
        assertThat(FileErrors.text("open", missing, error))
                .isEqualTo("open " + missing + ": no such file or directory");
    }

    @Test
    void keepsTheMessageOfOtherErrors() {
        assertThat(FileErrors.text(new IOException("connection reset")))
                .isEqualTo("connection reset");
    }
}
