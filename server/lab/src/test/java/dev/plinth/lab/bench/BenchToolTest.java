package dev.plinth.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class BenchToolTest {
    private static String run(String... words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Console console =
                Console.of(InputStream.nullInputStream(), out, OutputStream.nullOutputStream());
        BenchContext context =
                new BenchContext(console, new SystemClock(), Map.of(), Path.of(""), 1);
        assertThat(BenchTool.run(context, List.of(words))).isZero();
        return out.toString(StandardCharsets.UTF_8);
    }

    /** Those that start servers have flags of their own, and none of the tool's. */
    @Test
    void completionAndManualCoverAllCommands() {
        assertThat(run("completion", "bash").lines())
                .filteredOn(line -> line.contains("\" compare\") words="))
                .singleElement()
                .asString()
                .contains("--peer", "--workload", "--against")
                .doesNotContain("--precise");
        assertThat(run("man", "compare"))
                .contains("\\-\\-workload", "Compares servers.")
                .doesNotContain("\\-\\-precise");
    }
}
