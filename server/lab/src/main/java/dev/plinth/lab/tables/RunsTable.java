package dev.plinth.lab.tables;

import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.util.ArrayList;
import java.util.List;

/**
 * Summarizes separate runs of one comparison of servers (<em>peers</em>). It shows the median and
 * range of each peer's figures, and of the ratios between the peers. Each ratio is computed within
 * one run, so that a change of the machine's load between runs distorts it less.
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
        return ComparisonTable.layOut(title, columns, figures(), this::cells);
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
        return Spread.of(runs, run -> run.lastToFirstRatio(figure)).median();
    }
}
