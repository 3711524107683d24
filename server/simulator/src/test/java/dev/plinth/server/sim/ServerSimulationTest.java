package dev.plinth.server.sim;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.sim.ServerSimulation.Totals;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Checks that a few fixed seeds exercise what they should. {@code -Dplinth.server.sim.seeds=N} runs
 * more. {@code .ci/campaign} runs new seeds, and replays one.
 */
class ServerSimulationTest {
    private static final long FIRST = Long.getLong("plinth.server.sim.first", 1);
    private static final int SEEDS = Integer.getInteger("plinth.server.sim.seeds", 5);

    @BeforeAll
    static void quiet() {
        ServerSimulationCampaign.quietLog();
    }

    @AfterAll
    static void loud() {
        ServerSimulationCampaign.usualLog();
    }

    @Test
    void clientsSeeOneConsistentStore() {
        List<Totals> runs =
                LongStream.range(FIRST, FIRST + SEEDS).mapToObj(ServerSimulationTest::run).toList();
        assertThat(runs.stream().mapToLong(Totals::answered).sum()).isGreaterThan(100L * SEEDS);
        assertThat(runs.stream().mapToLong(Totals::faults).sum()).isGreaterThan(SEEDS);
        assertThat(runs.stream().mapToLong(Totals::restores).sum())
                .isGreaterThanOrEqualTo(SEEDS / 3);
    }

    private static Totals run(long seed) {
        try {
            return new ServerSimulation(SimulationOptions.draw(seed), null).run();
        } catch (Violation e) {
            throw new AssertionError("to see the trace: .ci/campaign replay server " + seed, e);
        }
    }

    /** In the first seeds, no member leaves its entries to the log's files. */
    @Test
    @Tag("slow")
    void membersWithShortLogsInstallSnapshots() {
        int snapshots = 0;
        for (long seed : new long[] {36, 40}) {
            SimulationOptions options = SimulationOptions.draw(seed);
            assertThat(options.lacksOldEntries()).as("seed %d", seed).isTrue();
            snapshots += run(seed).snapshots();
        }
        assertThat(snapshots).isPositive();
    }

    @Test
    @Tag("slow")
    void membersWhoseLogsShrinkLoseNothing() {
        for (int i = 0; i < Integer.getInteger("plinth.server.sim.elastic.seeds", 2); i++) {
            SimulationOptions options = SimulationOptions.draw(405 + 5L * i);
            assertThat(options.limits().isElastic()).isTrue();
            assertThat(new ServerSimulation(options, null).run().answered()).isPositive();
        }
    }

    @Test
    @Tag("slow")
    void theSameSeedGivesTheSameRun() {
        assertThat(run(FIRST)).isEqualTo(run(FIRST));
    }
}
