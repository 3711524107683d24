package dev.plinth.server.state.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.observability.Log;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FormerVersionTest {
    @ParameterizedTest
    @CsvSource({
        "3.7, V3_6, 3.7.0",
        "3.7, V3_7, 3.7.0",
        "3.6, V3_5, 3.6.0",
        "3.7, V3_5,",
        "3.6, V3_7,",
        "3.7,,",
        "garbage, V3_6,"
    })
    void memberReturnsByOneStepAndForgetsAnythingElse(
            String former, @Nullable CompatVersion stored, @Nullable String expected)
            throws Exception {
        Log log = new CapturedLog().log();
        SimulatedDisk disk = new SimulatedDisk();
        DataDir dir = new DataDir(disk, Path.of("/data"), null, log);
        disk.makeDurableDirectory(dir.member());
        Path file = dir.member().resolve("downgraded-from");
        disk.putDurableFile(file, (former + "\n").getBytes(StandardCharsets.UTF_8));

        assertThat(new FormerVersion(disk, dir, log).readOrClear(stored)).isEqualTo(expected);
        assertThat(disk.exists(file)).isEqualTo(expected != null);
    }
}
