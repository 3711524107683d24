package dev.plinth.tools.load;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** All times are in nanoseconds. */
class LoadPaceTest {
    @Test
    void doesNotDelayWithoutARate() {
        LoadPace pace = LoadPace.limited(0, 0);
        assertThat(pace.reserve(7)).isEqualTo(7);
        assertThat(pace.reserve(7)).isEqualTo(7);
    }

    @Test
    void losesUnusedTime() {
        LoadPace pace = LoadPace.limited(1_000_000, 0);
        assertThat(pace.reserve(0)).isZero();
        assertThat(pace.reserve(0)).isEqualTo(1000);
        assertThat(pace.reserve(10_000)).isEqualTo(10_000);
        assertThat(pace.reserve(10_000)).isEqualTo(11_000);
    }

    @Test
    void fixedScheduleDoesNotWaitForLateCalls() {
        LoadPace pace = LoadPace.steady(1_000_000, 500);
        assertThat(pace.reserve(500)).isEqualTo(500);
        assertThat(pace.reserve(10_000)).isEqualTo(1500);
        assertThat(pace.reserve(10_000)).isEqualTo(2500);
    }
}
