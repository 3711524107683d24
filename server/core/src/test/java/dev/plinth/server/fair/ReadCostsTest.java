package dev.plinth.server.fair;

import static dev.plinth.server.fair.SimulatedMember.MILLI;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import org.junit.jupiter.api.Test;

final class ReadCostsTest {
    private static final long QUICK = MILLI / 10;

    private final ReadCosts costs = new ReadCosts();

    private void read(int times, long bytes, long nanos) {
        for (int i = 0; i < times; i++) {
            costs.add(bytes, nanos, /* isContended= */ false);
        }
    }

    @Test
    void stallOfSeveralReadsDoesNotMakeAConnectionLookGreedy() {
        read(8, 1000, QUICK);
        read(4, 1000, 20 * MILLI);
        assertThat(costs.estimateNext()).isEqualTo(Costs.ofRead(1000, QUICK));
    }

    @Test
    void floodOfSlowReadsIsSoonKnown() {
        read(8, 1000, QUICK);
        read(8, 1000, 20 * MILLI);
        assertThat(costs.estimateNext()).isEqualTo(Costs.ofRead(1000, 20 * MILLI));
    }

    @Test
    void oneLargeResponseCountsAtOnce() {
        read(8, 0, QUICK);
        read(1, 4_000_000, QUICK);
        assertThat(costs.estimateNext()).isEqualTo(Costs.ofRead(1_000_000, 0));
    }

    @Test
    void veryLongReadCountsALittleIfNobodyWaits() {
        read(8, 0, QUICK);
        read(1, 0, 2000 * MILLI);
        long quick = Costs.ofRead(0, QUICK);
        assertThat(costs.estimateNext()).isBetween(4 * quick, 6 * quick);
    }

    @Test
    void slowReadsAmongQuickOnesArePaidInFullWhileOthersWait() {
        long paid = 0;
        long used = 0;
        for (int i = 0; i < 10_000; i++) {
            long nanos = i % 5 == 0 ? 20 * MILLI : QUICK;
            paid += costs.estimateNext();
            used += Costs.ofRead(0, nanos);
            costs.add(0, nanos, /* isContended= */ true);
        }
        assertThat(paid).isCloseTo(used, withinPercentage(5));
    }
}
