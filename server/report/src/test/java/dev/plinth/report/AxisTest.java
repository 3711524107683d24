package dev.plinth.report;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class AxisTest {
    @Test
    void logarithmicAxisEndsAtRoundValues() {
        Axis axis = Axis.logarithmic(93_000, 4_100_000);
        assertThat(axis.ticks()).containsExactly(5e4, 1e5, 2e5, 5e5, 1e6, 2e6, 5e6);
        assertThat(axis.fractionOf(50_000)).isZero();
        assertThat(axis.fractionOf(5_000_000)).isEqualTo(1);
        assertThat(axis.fractionOf(0)).isZero();
        assertThat(axis.fractionOf(1e18)).isEqualTo(1);
        assertThat(Axis.logarithmic(1, 0).fractionOf(1)).isZero();
    }

    @Test
    void fractionsHaveTicksAtBothEnds() {
        assertThat(Axis.logarithmic(0.06, 0.9).ticks())
                .map(LineChart::formatNumber)
                .containsExactly("0.05", "0.1", "0.2", "0.5", "1");
        assertThat(Axis.fromZero(0.28).ticks())
                .map(LineChart::formatNumber)
                .containsExactly("0", "0.05", "0.1", "0.15", "0.2", "0.25", "0.3");
        assertThat(Axis.fromZero(39_000).ticks())
                .map(LineChart::formatNumber)
                .endsWith("30,000", "40,000");
    }
}
