package dev.plinth.lab.compare;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/**
 * A table of medians, spreads and ratios to the first peer, with one line per figure. Peers are the
 * servers that are compared.
 *
 * @param figures the lines
 * @param rounds of each peer; ratios refer to the first peer
 */
record ComparisonTable<T>(String title, List<Figure<T>> figures, Map<String, List<T>> rounds) {
    private static final int NAME_WIDTH = 38;
    private static final int CELL_WIDTH = 34;

    /**
     * A line of the table.
     *
     * @param <T> what was measured; NaN values are left out
     * @param isRate true if higher values are better
     */
    record Figure<T>(String name, ToDoubleFunction<T> of, boolean isRate) {
        Figure(String name, ToDoubleFunction<T> of) {
            this(name, of, false);
        }
    }

    /**
     * A cell: one figure of one peer.
     *
     * @param median with the spread, formatted
     * @param ratio to the first peer; empty for the first peer, and if there is none
     */
    record Cell(String median, String ratio) {}

    String text() {
        StringBuilder text = new StringBuilder(title).append('\n');
        text.append(" ".repeat(NAME_WIDTH + 2));
        rounds.keySet().forEach(name -> text.append(right(name)));
        text.append('\n');
        for (Figure<T> figure : figures) {
            text.append("  ").append(figure.name());
            text.append(" ".repeat(Math.max(1, NAME_WIDTH - figure.name().length())));
            for (Cell cell : cells(figure)) {
                text.append(right((cell.median() + " " + cell.ratio()).stripTrailing()));
            }
            text.append('\n');
        }
        return text.toString();
    }

    private static String right(String text) {
        return " ".repeat(Math.max(1, CELL_WIDTH - text.length())) + text;
    }

    List<Cell> cells(Figure<T> figure) {
        List<List<T>> peers = List.copyOf(rounds.values());
        double reference = median(figure, peers.getFirst());
        List<Cell> cells = new ArrayList<>();
        for (int i = 0; i < peers.size(); i++) {
            double[] values = sorted(figure, peers.get(i));
            if (values.length == 0) {
                cells.add(new Cell("-", ""));
                continue;
            }
            double median = median(figure, peers.get(i));
            String spread =
                    values.length == 1
                            ? ""
                            : " (%s-%s)"
                                    .formatted(
                                            number(values[0]), number(values[values.length - 1]));
            String ratio =
                    i == 0 || reference == 0
                            ? ""
                            : String.format(Locale.ROOT, "x%.2f", median / reference);
            cells.add(new Cell(number(median) + spread, ratio));
        }
        return cells;
    }

    /** The ratio of the last peer to the first one; NaN if there is none. */
    double ratio(Figure<T> figure) {
        List<List<T>> peers = List.copyOf(rounds.values());
        double reference = median(figure, peers.getFirst());
        return peers.size() < 2 || reference == 0
                ? Double.NaN
                : median(figure, peers.getLast()) / reference;
    }

    /** Returns 0 if no round has the figure. */
    private static <T> double median(Figure<T> figure, List<T> rounds) {
        double[] values = sorted(figure, rounds);
        if (values.length == 0) {
            return 0;
        }
        int middle = values.length / 2;
        return values.length % 2 == 1 ? values[middle] : (values[middle - 1] + values[middle]) / 2;
    }

    private static <T> double[] sorted(Figure<T> figure, List<T> rounds) {
        return rounds.stream()
                .mapToDouble(figure.of())
                .filter(value -> !Double.isNaN(value))
                .sorted()
                .toArray();
    }

    private static String number(double value) {
        return value >= 1000
                ? String.format(Locale.ROOT, "%,.0f", value)
                : String.format(Locale.ROOT, value >= 10 ? "%.1f" : "%.3f", value);
    }
}
