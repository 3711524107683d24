package dev.plinth.server.diagnostics;

import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.ToLongFunction;
import java.util.function.UnaryOperator;

/**
 * Sums up the load per user, address or prefix for {@code plinth ctl top}, in bounded memory. Not
 * thread-safe.
 *
 * <p>Each row has five <em>measures</em>: calls, received bytes, sent bytes, time and watchers.
 * When the table is full, it keeps the {@value #KEPT_PER_MEASURE} largest rows by each measure. A
 * name that was dropped begins again at zero, so a figure may be too low but never too high.
 */
final class TrafficTable {
    static final int ROWS_MAX = 2048;
    static final int KEPT_PER_MEASURE = 256;

    private static final List<ToLongFunction<TrafficRow>> MEASURES =
            List.of(
                    TrafficRow::calls,
                    TrafficRow::receivedBytes,
                    TrafficRow::sentBytes,
                    TrafficRow::nanos,
                    TrafficRow::watchers);

    private final Map<String, TrafficRow> rows = new HashMap<>();

    void add(String name, TrafficRow load) {
        if (rows.size() == ROWS_MAX && !rows.containsKey(name)) {
            rows.keySet().retainAll(namesOfLargest(KEPT_PER_MEASURE));
        }
        rows.merge(name, load, TrafficRow::plus);
    }

    int size() {
        return rows.size();
    }

    /** The names of the largest rows by each measure. */
    private Set<String> namesOfLargest(int count) {
        Set<String> names = new HashSet<>();
        for (ToLongFunction<TrafficRow> measure : MEASURES) {
            // Sorting only numbers is quick enough for a thread that serves clients.
            long[] figures = rows.values().stream().mapToLong(measure).sorted().toArray();
            // The count-th largest figure, but at least 1, so that a figure of 0 never qualifies.
            long threshold =
                    figures.length > count ? Math.max(1, figures[figures.length - count]) : 1;
            // How many rows with exactly that figure still fit.
            long ties = count - Arrays.stream(figures).filter(figure -> figure > threshold).count();
            for (Map.Entry<String, TrafficRow> row : rows.entrySet()) {
                long figure = measure.applyAsLong(row.getValue());
                if (figure > threshold || (figure == threshold && ties-- > 0)) {
                    names.add(row.getKey());
                }
            }
        }
        return names;
    }

    /**
     * Returns the {@code count} largest rows by each measure. The row with the largest share of
     * {@code total} comes first.
     *
     * @param escape makes a name safe to show
     */
    List<TrafficRow> largest(int count, TrafficRow total, UnaryOperator<String> escape) {
        return namesOfLargest(count).stream()
                .map(name -> Objects.requireNonNull(rows.get(name)).withName(escape.apply(name)))
                .sorted(TrafficRow.byShareOf(total))
                .toList();
    }
}
