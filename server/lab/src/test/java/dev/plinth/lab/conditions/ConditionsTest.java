package dev.plinth.lab.conditions;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.cli.CommandFailure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConditionsTest {
    private static final Conditions LIMITED = new Conditions(true, 500, 300, Duration.ofMillis(2));

    @TempDir Path dir;

    @ParameterizedTest
    @CsvSource({"0.5,500", ".25,250", "500m,500", "2,2000", "'',0"})
    void aCpuLimitIsWrittenAsForDockerOrKubernetes(String text, int milliCores)
            throws CommandFailure {
        assertThat(Conditions.milliCores(text)).isEqualTo(milliCores);
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "0,5", "-1", "5m", "half", "0.5m"})
    void anotherCpuLimitIsRefused(String text) {
        assertThatThrownBy(() -> Conditions.milliCores(text))
                .hasMessageContainingAll("--cpu-limit", text);
    }

    @Test
    void aTitleNamesOnlyWhatIsNotIdeal() {
        assertThat(Conditions.IDEAL.titleSuffix()).isEmpty();
        assertThat(LIMITED.titleSuffix())
                .isEqualTo(", TLS, 0.5 cores each, 300 disk writes/s each, 2 ms apart");
    }

    @Test
    void version2HasOneGroupThatLimitsTheWholeDisk() throws IOException {
        Path mount = Files.createDirectory(dir.resolve("cgroup"));
        Files.createFile(mount.resolve("cgroup.controllers"));
        Path partition = Files.createDirectories(dir.resolve("sda/sda1"));
        Files.createFile(partition.resolve("partition"));
        Files.writeString(partition.resolve("dev"), "8:1\n");
        Files.writeString(dir.resolve("sda/dev"), "8:0\n");
        Path device = Files.createSymbolicLink(dir.resolve("8:1"), partition);

        List<String> command =
                ResourceLimits.create(mount, LIMITED, device).wrapCommand(List.of("etcd"));

        assertThat(command).hasSize(5).endsWith("etcd");
        Path processes = Path.of(command.get(3));
        assertThat(processes.resolveSibling("cpu.max")).hasContent("50000 100000");
        assertThat(processes.resolveSibling("io.max")).hasContent("8:0 wiops=300");
    }

    @Test
    void withoutControlGroupsTheErrorSaysWhatIsNeeded() {
        assertThatThrownBy(() -> ResourceLimits.create(dir, LIMITED, dir))
                .hasMessageContaining("needs root and control groups in " + dir);
    }
}
