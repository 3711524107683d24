package dev.plinth.lab.tables;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.lab.tables.ComparisonTable.Cell;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests medians, spreads and ratios with numbers that are easy to check. */
class ComparisonTableTest {
    private static ComparisonTable<Double> table(List<Double> first, List<Double> second) {
        Map<String, List<Double>> rounds = new LinkedHashMap<>();
        rounds.put("first", first);
        rounds.put("second", second);
        return new ComparisonTable<>(
                "title", List.of(new Figure<>("figure", Double::doubleValue)), rounds);
    }

    private static List<Cell> cells(List<Double> first, List<Double> second) {
        ComparisonTable<Double> table = table(first, second);
        return table.cells(table.figures().getFirst());
    }

    @Test
    void medianOfThreeAndRatioToTheFirstPeer() {
        assertThat(cells(List.of(4.0, 2.0, 3.0), List.of(12.0, 6.0, 5.0)))
                .containsExactly(
                        new Cell("3.000 (2.000-4.000)", ""),
                        new Cell("6.000 (5.000-12.0)", "x2.00"));
    }

    @Test
    void medianOfFourIsBetweenTheMiddleTwo() {
        assertThat(cells(List.of(1.0, 2.0, 4.0, 100.0), List.of(1500.0)))
                .containsExactly(new Cell("3.000 (1.000-100.0)", ""), new Cell("1,500", "x500.00"));
    }

    @Test
    void leavesOutMissingFigures() {
        assertThat(cells(List.of(Double.NaN), List.of(Double.NaN, 2.0)))
                .containsExactly(new Cell("-", ""), new Cell("2.000", ""));
    }

    @Test
    void separateRunsGiveTheMedianOfTheirRatiosAndNotTheRatioOfMedians() {
        RunsTable<Double> runs =
                new RunsTable<>(
                        "title",
                        List.of(
                                table(List.of(1.0), List.of(4.0)),
                                table(List.of(2.0), List.of(1.0, 9.0, 1.0)),
                                table(List.of(8.0), List.of(6.0))));
        assertThat(runs.ratio(runs.figures().getFirst())).isEqualTo(0.75);
        assertThat(runs.text().replaceAll(" +", " ").lines())
                .containsExactly(
                        "title",
                        " first second second / first",
                        " figure 2.000 (1.000-8.000) 4.000 (1.000-6.000) x0.75 (0.50-4.00)");
    }

    @Test
    void alignsColumnsWithTheirNames() {
        List<String> lines = table(List.of(1.0), List.of(2.0)).text().lines().toList();
        assertThat(lines).hasSize(3);
        assertThat(lines.get(0)).isEqualTo("title");
        assertThat(lines.get(1)).endsWith("first" + " ".repeat(28) + "second");
        assertThat(lines.get(2))
                .startsWith("  figure ")
                .endsWith("1.000" + " ".repeat(23) + "2.000 x2.00");
        assertThat(lines.get(1)).hasSameSizeAs(lines.get(2));
    }
}
