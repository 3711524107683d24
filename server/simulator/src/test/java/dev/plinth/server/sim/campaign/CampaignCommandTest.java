package dev.plinth.server.sim.campaign;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.sim.Violation;
import dev.plinth.walio.peers.Launcher;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
class CampaignCommandTest {
    private static final long HOUR_NANOS = 3_600_000_000_000L;

    @TempDir Path top;
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final Queue<Long> seeds = new ConcurrentLinkedQueue<>();
    private final CompletableFuture<Campaign> started = new CompletableFuture<>();

    /** A simulator whose runs last one simulated hour. */
    private Simulator toy(LongConsumer action) {
        return new Simulator(
                "toy",
                1,
                2,
                (seed, trace) -> {
                    seeds.add(seed);
                    if (trace != null) {
                        trace.accept("a line of seed " + seed);
                    }
                    action.accept(seed);
                    return new Outcome(HOUR_NANOS, seed);
                });
    }

    private int run(Simulator simulator, String arguments) throws InterruptedException {
        out.reset();
        return new CampaignCommand(
                        List.of(simulator),
                        top,
                        new PrintStream(out, true, UTF_8),
                        started::complete)
                .run(List.of(arguments.split(" ")));
    }

    private String output() {
        return out.toString(UTF_8);
    }

    @Test
    void violationsAndErrorsGetAReplayCommand_andStopNoOtherSeed() throws Exception {
        Simulator toy =
                toy(seed -> {
                    if (seed == 2) {
                        throw new Violation("lease", "too early");
                    } else if (seed == 4) {
                        throw new StackOverflowError();
                    }
                });
        assertThat(run(toy, "--seeds 6 --first 1 --threads 3")).isOne();
        assertThat(seeds).containsExactlyInAnyOrder(1L, 2L, 3L, 4L, 5L, 6L);
        assertThat(output())
                .containsPattern("toy +6 +2 +4\\.00 ")
                .contains("toy 2: lease: too early\n    .ci/campaign replay toy 2")
                .contains("StackOverflowError\n    .ci/campaign replay toy 4");

        assertThat(run(toy, "replay toy 2")).isOne();
        assertThat(output()).containsSubsequence("a line of seed 2", "FAILED", "too early");
        assertThat(run(toy, "replay toy 3")).isZero();
    }

    @Test
    void aSeedWhoseSecondRunDiffersFails() throws Exception {
        AtomicLong runs = new AtomicLong();
        Simulator toy = new Simulator("toy", 1, 1, (_, _) -> new Outcome(0, runs.addAndGet(1)));
        assertThat(run(toy, "--seeds=10 --first=1")).isOne();
        assertThat(output()).contains("toy 10: deterministic");
    }

    @Test
    void aStoppedCampaignGoesOnWithTheSeedThatWasRunning_andKeepsItsFailures() throws Exception {
        Simulator stopping =
                toy(seed -> {
                    if (seed == 1) {
                        throw new Violation("lease", "too early");
                    } else if (seed == 3) {
                        stop();
                    }
                });
        assertThat(run(stopping, "--seeds 5 --first 1 --threads 1")).isOne();
        assertThat(output()).containsPattern("toy +2 +1 ").contains("campaign continue");

        seeds.clear();
        assertThat(run(toy(_ -> {}), "continue")).isOne();
        assertThat(seeds).containsExactlyInAnyOrder(3L, 4L, 5L);
        assertThat(output()).containsPattern("toy +5 +1 ").contains("replay toy 1");

        assertThat(run(toy(_ -> {}), "continue --seeds 7")).isOne();
        assertThat(output()).containsPattern("toy +7 +1 ").doesNotContain("campaign continue");
    }

    private void stop() {
        try {
            started.join().stop();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void aSeedThatHangsFails() throws Exception {
        CompletableFuture<Void> end = new CompletableFuture<>();
        try {
            assertThat(run(toy(_ -> end.join()), "--seeds 9 --first 1 --threads 1 --hang 0.01s"))
                    .isOne();
            assertThat(output())
                    .contains("toy 1: hangs", "replay toy 1", "replay toy 2", "Too many threads");
        } finally {
            end.complete(null);
        }
    }

    @Test
    void simulatorsShareTheTimeByWeight_untilItIsOver() {
        Simulator.Run unused = (_, _) -> new Outcome(0, "");
        Tally cheap = new Tally(new Simulator("cheap", 1, 1, unused), 0);
        Tally costly = new Tally(new Simulator("costly", 3, 1, unused), 0);
        Progress progress = new Progress(List.of(cheap, costly));
        for (int i = 0; i < 130; i++) {
            Tally next = progress.next().orElseThrow();
            next.end(next.take(), 0, next.equals(cheap) ? 1_000 : 10_000);
        }
        assertThat(costly.ended()).isEqualTo(30);

        progress.nanosMax = HOUR_NANOS;
        progress.elapsedNanos = HOUR_NANOS;
        assertThat(progress.next()).isEmpty();
    }

    @Test
    void theGateRunsItsNewSeeds() throws Exception {
        assertThat(run(toy(_ -> {}), "gate --first 101")).isZero();
        assertThat(seeds).containsExactlyInAnyOrder(101L, 102L);
    }

    @Test
    void theSeedsThatHaveFailedRunWithoutNewOnes() throws Exception {
        Files.createDirectory(top.resolve(".ci"));
        Files.writeString(top.resolve(CampaignCommand.FAILED_SEEDS), "# remark\n\ntoy 7 a loss\n");
        assertThat(run(toy(_ -> {}), "failed")).isZero();
        assertThat(seeds).containsExactly(7L);
    }

    @Test
    void theListOfFailedSeedsNamesOnlySimulatorsThatExist() throws IOException {
        Tally server = new Tally(Options.simulator("server", Simulators.ALL), 0);
        server.limitTo(0);
        CampaignCommand.addListed(
                Launcher.ofProject().resolveSibling(CampaignCommand.FAILED_SEEDS),
                Simulators.ALL,
                new Progress(List.of(server)));
        assertThat(server.hasMore()).isTrue();
    }

    @Test
    void wrongArgumentsAreNamed() throws Exception {
        Files.writeString(top.resolve("other"), "simulators=toy\n");
        for (String wrong :
                List.of(
                        "soon|\"soon\" is not a time",
                        "--threads 2|give a time",
                        "1h --threads 0|--threads must be",
                        "1h --only tay|no simulator \"tay\"",
                        "1h --seed 3|no option --seed",
                        "1h --first|--first needs a value",
                        "replay toy|the seed",
                        "continue|campaign.state",
                        "continue --state other|other: toy.first")) {
            String[] parts = wrong.split("\\|");
            assertThat(run(toy(_ -> {}), parts[0])).as(wrong).isEqualTo(2);
            assertThat(output()).contains(parts[1]);
        }
        assertThat(seeds).isEmpty();
    }
}
