package dev.plinth.server.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** Runs a few seeds in each build. For more, set {@code -Dplinth.server.sim.seeds=N}. */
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
        ServerSimulationCampaign.Totals totals =
                ServerSimulationCampaign.run(FIRST, SEEDS, System.out::println);
        System.out.println(totals);
        assertThat(totals.runs()).isEqualTo(SEEDS);
        assertThat(totals.answered()).as("%s", totals).isGreaterThan(100L * SEEDS);
        assertThat(totals.faults()).as("%s", totals).isGreaterThan(SEEDS);
        assertThat(totals.restores()).as("%s", totals).isGreaterThanOrEqualTo(SEEDS / 3);
    }

    /** In the first seeds, no member leaves its entries to the log's files. */
    @Test
    void membersWithShortLogsInstallSnapshots() {
        int snapshots = 0;
        for (long seed : new long[] {36, 40}) {
            SimulationOptions options = SimulationOptions.draw(seed);
            assertThat(options.lacksOldEntries()).as("seed %d", seed).isTrue();
            snapshots += new ServerSimulation(options, null).run().snapshots();
        }
        assertThat(snapshots).isPositive();
    }

    @Test
    void membersWhoseLogsShrinkLoseNothing() {
        for (int i = 0; i < Integer.getInteger("plinth.server.sim.elastic.seeds", 2); i++) {
            SimulationOptions options = SimulationOptions.draw(405 + 5L * i);
            assertThat(options.limits().isElastic()).isTrue();
            assertThat(new ServerSimulation(options, null).run().answered()).isPositive();
        }
    }

    @Test
    void theSameSeedGivesTheSameRun() {
        SimulationOptions options = SimulationOptions.draw(FIRST);
        ServerSimulation.Totals first = new ServerSimulation(options, null).run();
        ServerSimulation.Totals second = new ServerSimulation(options, null).run();
        assertThat(second).as("seed %d", FIRST).isEqualTo(first);
    }

    @Test
    @EnabledIfSystemProperty(named = "plinth.server.sim.seed", matches = "\\d+")
    void replay() throws IOException {
        long seed = Long.getLong("plinth.server.sim.seed");
        Path file = Path.of("target", "server-simulation-" + seed + ".txt");
        Files.write(file, ServerSimulationCampaign.trace(seed));
        System.out.println("trace: " + file.toAbsolutePath());
    }
}
