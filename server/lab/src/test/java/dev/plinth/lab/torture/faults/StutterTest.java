package dev.plinth.lab.torture.faults;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.lab.torture.faults.Stutter.Stop;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class StutterTest {
    private static final Duration TIME = Duration.ofMinutes(2);

    @Test
    void stopsAreShortVaryAndFillTheTime() {
        List<Stop> stops = new Stutter(7, true).stops(TIME);
        assertThat(stops)
                .allMatch(stop -> stop.length().toMillis() <= 2_000)
                .anyMatch(stop -> stop.length().toMillis() < 50)
                .anyMatch(stop -> stop.length().toMillis() > 1_000)
                .isEqualTo(new Stutter(7, true).stops(TIME));
        assertThat(
                        stops.stream()
                                .mapToLong(stop -> stop.length().plus(stop.gap()).toMillis())
                                .sum())
                .isGreaterThanOrEqualTo(TIME.toMillis());
    }

    @Test
    void someStopsEndWithAKillIfKillsAreWanted() {
        assertThat(new Stutter(7, true).stops(TIME))
                .anyMatch(stop -> stop.downtime() != null)
                .anyMatch(stop -> stop.downtime() == null);
        assertThat(new Stutter(7, false).stops(TIME)).allMatch(stop -> stop.downtime() == null);
    }
}
