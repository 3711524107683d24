package dev.plinth.bolt;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.CommandFailure;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BenchProfileTest {
    @TempDir private Path folder = Path.of("");

    @ParameterizedTest
    @ValueSource(strings = {"rw", "r", "w"})
    void eachModeWritesOneRecording(String mode) throws CommandFailure {
        try (BenchProfile profile = new BenchProfile(mode, folder::resolve, "cpu.jfr", "")) {
            profile.beforeWrites();
            profile.afterWrites();
            assertThat(folder.resolve("cpu.jfr").toFile().exists()).isEqualTo(mode.equals("w"));
            profile.beforeReads();
            profile.afterReads();
        }
        assertThat(folder.resolve("cpu.jfr")).isNotEmptyFile();
    }
}
