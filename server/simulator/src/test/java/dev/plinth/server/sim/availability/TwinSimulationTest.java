package dev.plinth.server.sim.availability;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.sim.ServerSimulationCampaign;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class TwinSimulationTest {
    @BeforeAll
    static void quiet() {
        ServerSimulationCampaign.quietLog();
    }

    @AfterAll
    static void loud() {
        ServerSimulationCampaign.usualLog();
    }

    /** These seeds have bursts, lag, a hung disk and a follower that is cut off. */
    @Test
    void shortcutsServeWhatTheOrdinaryPathServes() {
        assertThat(TwinSimulation.firstViolation(6, 4)).isEmpty();
    }
}
