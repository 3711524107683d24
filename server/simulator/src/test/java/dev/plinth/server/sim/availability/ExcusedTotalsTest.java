package dev.plinth.server.sim.availability;

import static dev.plinth.server.sim.SimulationOptions.SECOND;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.sim.availability.ExcusedTotals.Difference;
import dev.plinth.server.sim.availability.TwinComparison.Excuse;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ExcusedTotalsTest {
    private final ExcusedTotals totals = new ExcusedTotals();

    private void add(int seeds, Excuse excuse, long lostCalls, long lostNanos) {
        for (int i = 0; i < seeds; i++) {
            totals.add(Map.of(excuse, new Difference(/* calls= */ 20, lostCalls, lostNanos)));
        }
    }

    @Test
    void lossesThatChanceExplainsPass() {
        add(55, Excuse.ELECTION, 5, SECOND);
        add(45, Excuse.ELECTION, -5, -SECOND);
        assertThatCode(totals::check).doesNotThrowAnyException();
    }

    @Test
    void regularLossOfCallsFailsDespiteGainsUnderAnotherExcuse() {
        add(70, Excuse.ELECTION, 1, 0);
        add(30, Excuse.ELECTION, -1, 0);
        add(100, Excuse.NOT_SERVED, -10, 0);
        assertThatThrownBy(totals::check).hasMessageContaining("ELECTION hides a loss");
    }

    @Test
    void regularLossOfTimeFails() {
        add(20, Excuse.SILENT_MEMBER, 0, SECOND);
        assertThatThrownBy(totals::check).hasMessageContaining("SILENT_MEMBER hides a loss");
    }
}
