package dev.plinth.server.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Absurd configuration files get an error that names them. */
class ConfigFileLimitsTest {
    @TempDir private Path folder = Path.of("");

    private FlagValues read(String text) throws ConfigException, IOException {
        return ConfigFile.read(
                Files.writeString(folder.resolve("etcd.yaml"), text), FlagTable.standard());
    }

    private void assertRefused(String text, String reason) {
        assertThatThrownBy(() -> read(text))
                .isInstanceOf(ConfigException.class)
                .hasMessageContainingAll("etcd.yaml", reason);
    }

    @Test
    void fileOfTheLargestSize() throws Exception {
        String largest = "name: " + "1".repeat((1 << 20) - 6);
        assertThat(read(largest).text("name")).hasSize((1 << 20) - 6);
        assertRefused(largest + "1", "larger than 1 MiB");
        assertThatThrownBy(() -> ConfigFile.read(Path.of("/dev/zero"), FlagTable.standard()))
                .hasMessageContaining("/dev/zero: larger than 1 MiB");
    }

    private static String nested(int levels, String inside) {
        return "[".repeat(levels) + inside + "]".repeat(levels);
    }

    @Test
    void depthCountsThroughAliases() throws Exception {
        assertThat(read("name: " + nested(99, "a")).text("name")).isEqualTo("a");
        assertRefused("name: " + nested(100, "a"), "line 1: exceeded max depth of 100");
        assertRefused("name: " + nested(50_000, "a"), "exceeded max depth");
        String anchor = "x: &x " + nested(50, "a") + "\nname: ";
        assertThat(read(anchor + nested(49, "*x")).text("name")).isEqualTo("a");
        assertRefused(anchor + nested(50, "*x"), "line 2: exceeded max depth");
    }

    @ParameterizedTest
    @ValueSource(strings = {"[*a#, *a#]", "{<<: [*a#, *a#]}"})
    void aliasesThatMultiplyAreRefused(String doubled) throws Exception {
        StringBuilder text = new StringBuilder("a0: &a0 {k: v}\n");
        for (int i = 1; i < 25; i++) {
            text.append("a" + i + ": &a" + i + " " + doubled.replace("#", "" + (i - 1)) + "\n");
        }
        assertRefused(text + "<<: *a24", "excessive aliasing");
        String value = "x: &x " + "v".repeat(100_000) + "\nname: [";
        assertThat(read(value + "*x, ".repeat(18) + "*x]").text("name")).hasSize(19 * 100_001 - 1);
        assertRefused(value + "*x, ".repeat(19) + "*x]", "excessive aliasing");
    }

    @Test
    void longNumbersAreOutOfRange() {
        assertRefused("snapshot-count: '" + "1_".repeat(50_000) + "1'", "snapshot-count");
        assertRefused("snapshot-count: " + "9".repeat(50_000), "snapshot-count");
    }

    @ParameterizedTest
    @ValueSource(strings = {"grpc-keepalive-timeout: #", "listen-peer-urls: #", "name: !#!x y"})
    void errorDoesNotRepeatALongText(String line) {
        assertThatThrownBy(() -> read(line.replace("#", "x".repeat(100_000))))
                .isInstanceOf(ConfigException.class)
                .message()
                .contains("etcd.yaml", "(cut from ")
                .hasSizeLessThan(2000);
    }
}
