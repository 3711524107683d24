package dev.plinth.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests when {@code .ci/release speed} repeats a comparison, and when it fails. */
class SpeedGuardTest {
    private static final Path GUARD = Launcher.ofProject().resolveSibling(".ci/lib/speed.sh");

    /** Each comparison runs the first line of the file "runs", and removes that line. */
    private static final String SCRIPT =
            """
            set -euo pipefail
            . "$0"
            cd "$1"
            worse() { printf "worse than before: GET: %s, ms: x0.$RANDOM, was x0.01\\n" "$@"; false; }
            compare() { echo compared; read -r line <runs; sed -i 1d runs; eval "$line"; }
            guard_speed compare
            """;

    @TempDir Path dir;

    @Test
    void aComparisonThatPassesIsNotRepeated() throws IOException {
        assertExitsAfter(0, "true");
        assertExitsAfter(0, "worse p99", "true");
    }

    @Test
    void failsIfTheSameFigureIsWorseInThreeRuns() throws IOException {
        assertExitsAfter(1, "worse p50 p99", "worse p99", "worse CPU p99");
    }

    @Test
    void passesIfEachFigureIsGoodInOneRun() throws IOException {
        assertExitsAfter(0, "worse p50", "worse p99");
        assertExitsAfter(0, "worse p50", "worse p50 p99", "worse p99");
    }

    @Test
    void anyOtherFailureEndsTheGuardAtOnce() throws IOException {
        assertExitsAfter(2, "exit 2");
        assertExitsAfter(137, "worse p99 || exit 137");
        assertExitsAfter(1, "worse p99", "false");
    }

    private void assertExitsAfter(int exitCode, String... runs) throws IOException {
        Files.write(dir.resolve("runs"), List.of(runs));
        CommandRun guard = CommandRun.of("bash", "-c", SCRIPT, GUARD.toString(), dir.toString());
        assertThat(guard.exitCode()).as("%s", guard).isEqualTo(exitCode);
        assertThat(guard.stdout().lines().filter("compared"::equals)).hasSameSizeAs(runs);
    }
}
