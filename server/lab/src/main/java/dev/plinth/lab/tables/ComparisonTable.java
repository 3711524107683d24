package dev.plinth.lab.tables;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;

/**
 * A table of medians, spreads and ratios to the first peer, with one line per figure. Peers are the
 * servers that are compared.
 *
 * @param figures the lines of the table
 * @param rounds the results of each peer's rounds, by the peer's name; ratios refer to the first
 *     peer
 */
public record ComparisonTable<T>(
        String title, List<Figure<T>> figures, Map<String, List<T>> rounds) {
    private static final int NAME_WIDTH = 38;
    private static final int CELL_WIDTH = 34;

    /**
     * A line of the table.
     *
     * @param <T> the results of one round
     * @param extractor takes the figure from those results; NaN values are left out
     */
    public record Figure<T>(String name, ToDoubleFunction<T> extractor, boolean isHigherBetter) {
        public Figure(String name, ToDoubleFunction<T> extractor) {
            this(name, extractor, /* isHigherBetter= */ false);
        }
    }

    /**
     * A cell: one figure of one peer.
     *
     * @param median the median and its range, as text
     * @param ratio the ratio to the first peer, as text; empty for the first peer, and if there is
     *     no ratio
     */
    public record Cell(String median, String ratio) {}

    public String text() {
        return layOut(
                title,
                rounds.keySet(),
                figures,
                figure ->
                        cells(figure).stream()
                                .map(cell -> (cell.median() + " " + cell.ratio()).stripTrailing())
                                .toList());
    }

    /** Lays out a table with a line for each figure. */
    static <T> String layOut(
            String title,
            Collection<String> columns,
            List<Figure<T>> figures,
            Function<Figure<T>, List<String>> cells) {
        StringBuilder text = new StringBuilder(title).append('\n');
        text.append(" ".repeat(NAME_WIDTH + 2));
        columns.forEach(name -> text.append(alignRight(name)));
        text.append('\n');
        for (Figure<T> figure : figures) {
            text.append("  ").append(figure.name());
            text.append(" ".repeat(Math.max(1, NAME_WIDTH - figure.name().length())));
            cells.apply(figure).forEach(cell -> text.append(alignRight(cell)));
            text.append('\n');
        }
        return text.toString();
    }

    private static String alignRight(String text) {
        return " ".repeat(Math.max(1, CELL_WIDTH - text.length())) + text;
    }

    public List<Cell> cells(Figure<T> figure) {
        List<Cell> cells = new ArrayList<>();
        for (String peer : rounds.keySet()) {
            double ratio = cells.isEmpty() ? Double.NaN : ratio(figure, peer);
            cells.add(
                    new Cell(
                            spread(figure, peer).text(),
                            Double.isNaN(ratio) ? "" : "x" + Spread.formatRatio(ratio)));
        }
        return cells;
    }

    /** The median and range of a figure over all rounds of a peer. */
    Spread spread(Figure<T> figure, String peer) {
        return Spread.of(rounds.getOrDefault(peer, List.of()), figure.extractor());
    }

    /** The ratio of a peer's median to that of the first peer; NaN if there is none. */
    double ratio(Figure<T> figure, String peer) {
        double reference = spread(figure, peers().getFirst()).median();
        return reference == 0 ? Double.NaN : spread(figure, peer).median() / reference;
    }

    /** The ratio of the last peer to the first one; NaN if there is none. */
    public double lastToFirstRatio(Figure<T> figure) {
        return rounds.size() < 2 ? Double.NaN : ratio(figure, peers().getLast());
    }

    List<String> peers() {
        return List.copyOf(rounds.keySet());
    }
}
