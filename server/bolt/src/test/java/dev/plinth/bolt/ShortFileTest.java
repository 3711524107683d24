package dev.plinth.bolt;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ShortFileTest {
    @ParameterizedTest
    @ValueSource(strings = {"check db", "page db 0", "dump db 0", "surgery meta validate db"})
    void aFileThatEndsEarlyIsCalledTooShort(String line, @TempDir Path folder) throws IOException {
        Files.writeString(folder.resolve("db"), "hello");
        ToolRun run = ToolRun.of(folder, line.split(" "));
        assertThat(run.stderr() + run.text()).contains("the file is too short");
    }
}
