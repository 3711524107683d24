package dev.plinth.tools.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class InsightCommandsTest {
    @TempDir private Path dir = Path.of("");

    @ParameterizedTest
    @CsvSource({"t, etcdctl txn", "do, etcdctl downgrade", "top, etcdctl top"})
    void abbreviationsOfEtcdsCommandsKeepTheirMeaning(String word, String command) {
        assertThat(Ctl.run(List.of(), word, "--help").text()).contains(command);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "du --depth 0 | --depth",
                "du a b | accepts between 0 and 1 arg(s)",
                "du -w fields | du has the output formats simple, table and json, not fields",
                "du --file nowhere.db | nowhere.db: no such file",
                "top --interval 1ms | --interval must be between 100ms and 1m",
                "top --sort size | share",
                "doctor --since 1h | --since must be between 10s and 10m",
                "console --port 70000 | --port",
            })
    void wrongArgumentsAreNamedBeforeAnyConnection(String words, String message) {
        Ctl run =
                Ctl.run(List.of("--endpoints=unix://" + dir.resolve("none")), words.split(" ", -1));
        assertThat(run.code()).isNotZero();
        assertThat(run.err().lines().findFirst().orElseThrow()).contains(message);
    }

    @Test
    void aFileThatIsNoDatabaseIsNamed() throws IOException {
        Path file = Files.writeString(dir.resolve("notes.txt"), "text".repeat(5000));
        Ctl run = Ctl.run(List.of(), "du", "--file", file.toString());
        assertThat(run.code()).isOne();
        assertThat(run.err()).startsWith("Error: ").contains("notes.txt").hasLineCount(1);
    }
}
