package dev.plinth.lab.tables;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RoundsTest {
    private static final List<String> NAMES = List.of("z", "a");

    private final List<String> steps = new ArrayList<>();

    /** Returns how many steps have been taken. */
    private int step(String name, Rounds.Round round) {
        steps.add(name + ", " + (round.isWarmUp() ? "warm-up" : round.text()));
        return steps.size();
    }

    @Test
    void eachRoundMeasuresEveryColumnInOrder() throws IOException, InterruptedException {
        Map<String, List<Integer>> results = Rounds.measure(2, NAMES, name -> name, this::step);

        assertThat(results).containsExactly(entry("z", List.of(1, 3)), entry("a", List.of(2, 4)));
    }

    @Test
    void warmUpComesFirstAndDoesNotCount() throws IOException, InterruptedException {
        Map<String, List<Integer>> results =
                Rounds.measureAfterWarmUp(1, NAMES, name -> name, this::step);

        assertThat(steps)
                .containsExactly("z, warm-up", "a, warm-up", "z, round 1 of 1", "a, round 1 of 1");
        assertThat(results).containsExactly(entry("z", List.of(3)), entry("a", List.of(4)));
    }

    @Test
    void separateRunsAlternateTheirOrder() {
        assertThat(Rounds.orderOfRun(NAMES, 1)).containsExactly("z", "a");
        assertThat(Rounds.orderOfRun(NAMES, 2)).containsExactly("a", "z");
        assertThat(Rounds.orderOfRun(NAMES, 3)).containsExactly("z", "a");
    }
}
