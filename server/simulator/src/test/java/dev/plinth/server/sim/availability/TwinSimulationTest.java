package dev.plinth.server.sim.availability;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.sim.ServerSimulationCampaign;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class TwinSimulationTest {
    /** The totals of the excused calls need many seeds to show a loss. */
    private static final int SEEDS =
            Integer.getInteger("plinth.twin.seeds", Boolean.getBoolean("plinth.full") ? 500 : 4);

    @BeforeAll
    static void quiet() {
        ServerSimulationCampaign.quietLog();
    }

    @AfterAll
    static void loud() {
        ServerSimulationCampaign.usualLog();
    }

    /** The first seeds have bursts, lag, a hung disk and a follower that is cut off. */
    @Test
    void shortcutsServeWhatTheOrdinaryPathServes() {
        assertThat(TwinSimulation.firstViolation(6, SEEDS)).isEmpty();
    }

    @Test
    void hidingASlowDiskLosesNoCall() {
        assertThat(DiskTwinSimulation.firstViolation(1, SEEDS)).isEmpty();
    }
}
