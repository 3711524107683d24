package dev.plinth.launcher.repository;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.Checkout;
import dev.plinth.server.harness.CommandRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the verdicts of {@code .ci/release speed}, with a benchmark that reports given ratios. */
class SpeedGuardTest {
    private static final String CPU = "pages\tCPU per call\t";
    private static final String RATE = "updates\tcalls per second\t";

    /**
     * Records the file that is named after the number of members, and fails if there is none. If
     * there is also such a file that ends with ".once", the next run records that instead.
     */
    private static final String BENCHMARK =
            """
            #!/bin/sh
            while [ $# != 0 ]; do
              case $1 in --record) record=$2 ;; --members) members=$2 ;; esac
              shift
            done
            if [ -e "$members.once" ]; then mv "$members.once" "$record"; else cp "$members" "$record"; fi
            """;

    @TempDir Path dir;

    @BeforeEach
    void makeCheckout() throws IOException {
        assertThat(Files.writeString(dir.resolve("plinth"), BENCHMARK).toFile().setExecutable(true))
                .isTrue();
        Files.createDirectory(dir.resolve(".ci"));
        write(".ci/speed.tsv", CPU + "0.6", RATE + "1");
        write("1", CPU + "0.6", "pages\tlatency p99, ms\t9");
        write("3", RATE + "1");
    }

    private void write(String file, String... lines) throws IOException {
        Files.write(dir.resolve(file), List.of(lines));
    }

    private CommandRun guard() {
        return CommandRun.of(
                "bash",
                "-c",
                "set -euo pipefail; . \"$0\"; cd \"$1\"; PLINTH_PEERS=. guard_speed old || exit",
                Checkout.TOP.resolve(".ci/lib/speed.sh").toString(),
                dir.toString());
    }

    private void assertFailsWith(String text) {
        CommandRun guard = guard();
        assertThat(guard.exitCode()).as("%s", guard).isOne();
        assertThat(guard.stdout()).startsWith("speed: " + text).hasLineCount(1);
    }

    @ParameterizedTest
    @CsvSource({"0.6, 1", "0.53, 0.81", "0.68, 2"})
    void noisePassesAndIsKept(String cpu, String rate) throws IOException {
        write("1", CPU + cpu, "pages\tlatency p99, ms\t9");
        write("3", RATE + rate);
        assertThat(guard().succeeded().stdout()).contains("all 2 figures");
        assertThat(dir.resolve("target/speed.tsv")).hasContent(CPU + cpu + "\n" + RATE + rate);
    }

    /** The first ratio is the best one that passes. */
    @ParameterizedTest
    @CsvSource({"0.522", "0.6"})
    void aThirdMoreCpuTimeFailsEvenIfTheReleaseNeededMore(double before) throws IOException {
        write("1", CPU + before);
        var _ = guard().succeeded();
        write("1", CPU + before * 4 / 3);
        assertFailsWith("worse: pages: CPU per call");
    }

    @ParameterizedTest
    @CsvSource({"0.1", "10"})
    void oneRunOfThreeDoesNotDecide(String outlier) throws IOException {
        write("1.once", CPU + outlier);
        var _ = guard().succeeded();
        write("1.once", CPU + "0.6");
        write("1", CPU + outlier);
        assertThat(guard().exitCode()).isOne();
    }

    @Test
    void aGainThatWouldHideALossMustBeRecorded() throws IOException {
        write("1", CPU + "0.521");
        assertFailsWith("better, so copy its line from target/speed.tsv to .ci/speed.tsv: pages");
    }

    @Test
    void aLowerRateFails() throws IOException {
        write("3", RATE + "0.75");
        assertFailsWith("worse: updates: calls per second: x0.75, expected x1.00");
    }

    @Test
    void aLoadThatWasNotMeasuredFails() throws IOException {
        write("1");
        assertFailsWith("not measured: pages");
    }

    @Test
    void aLoadWithoutAnExpectedRatioFails() throws IOException {
        write("3", RATE + "1", "events\tCPU per call\t1");
        assertFailsWith("no expected ratio: events");
    }

    @Test
    void aFailedBenchmarkDoesNotPassWithEarlierResults() throws IOException {
        var _ = guard().succeeded();
        Files.delete(dir.resolve("3"));
        assertThat(guard().exitCode()).isOne();
    }
}
