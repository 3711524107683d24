package dev.plinth.lab.tables;

import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.util.ArrayList;
import java.util.List;

/**
 * Sums up separate runs of one comparison: the median and range of each peer's figures, and of the
 * ratios within each run. Other work on the machine distorts these ratios less than it would
 * distort a ratio of the medians of all runs.
 *
 * @param runs at least one; all have the same figures and peers
 */
public record RunsTable<T>(String title, List<ComparisonTable<T>> runs) {
    List<Figure<T>> figures() {
        return runs.getFirst().figures();
    }

    public String text() {
        List<String> peers = runs.getFirst().peers();
        List<String> columns = new ArrayList<>(peers);
        peers.stream().skip(1).forEach(peer -> columns.add(peer + " / " + peers.getFirst()));
        return ComparisonTable.text(title, columns, figures(), this::cells);
    }

    private List<String> cells(Figure<T> figure) {
        List<String> peers = runs.getFirst().peers();
        List<String> cells = new ArrayList<>();
        for (String peer : peers) {
            cells.add(Spread.of(runs, run -> run.spread(figure, peer).median()).text());
        }
        for (String peer : peers.subList(1, peers.size())) {
            cells.add(Spread.of(runs, run -> run.ratio(figure, peer)).textOfRatios());
        }
        return cells;
    }

    /** The median ratio of the last peer to the first one; NaN if there is none. */
    double ratio(Figure<T> figure) {
        return Spread.of(runs, run -> run.ratio(figure)).median();
    }
}
