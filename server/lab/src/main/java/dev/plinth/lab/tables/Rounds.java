package dev.plinth.lab.tables;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Repeats a measurement, and collects the results for a {@link ComparisonTable}. Each round
 * measures every column of the table once, so that a change of the machine's speed affects all
 * columns. A column is usually one of the compared servers.
 */
public final class Rounds {
    private Rounds() {}

    /**
     * The round that is being measured.
     *
     * @param number 1 for the first measured round; 0 for a warm-up
     * @param count the number of measured rounds, without the warm-up
     */
    public record Round(int number, int count) {
        public boolean isWarmUp() {
            return number == 0;
        }

        /** Returns a text such as "round 2 of 5", for a progress message. */
        public String text() {
            return "round " + number + " of " + count;
        }
    }

    /** Measures one column once. */
    @FunctionalInterface
    public interface Step<C, T> {
        T measure(C column, Round round) throws IOException, InterruptedException;
    }

    /**
     * Measures {@code count} rounds. Returns the results by the names of the columns, in their
     * order.
     */
    public static <C, T> Map<String, List<T>> measure(
            int count, List<C> columns, Function<C, String> name, Step<C, T> step)
            throws IOException, InterruptedException {
        Map<String, List<T>> results = new LinkedHashMap<>();
        for (int number = 1; number <= count; number++) {
            for (C column : columns) {
                T result = step.measure(column, new Round(number, count));
                results.computeIfAbsent(name.apply(column), _ -> new ArrayList<>()).add(result);
            }
        }
        return results;
    }

    /** Like {@link #measure}, but begins with a round 0, whose results it drops. */
    public static <C, T> Map<String, List<T>> measureAfterWarmUp(
            int count, List<C> columns, Function<C, String> name, Step<C, T> step)
            throws IOException, InterruptedException {
        for (C column : columns) {
            var _ = step.measure(column, new Round(/* number= */ 0, count));
        }
        return measure(count, columns, name, step);
    }

    /**
     * Returns the order in which a run measures the servers, for a {@link RunsTable}. The order
     * alternates from run to run. Otherwise one server would always come first, and another would
     * always find the disk still busy with the first one's data.
     *
     * @param run 1 for the first
     */
    public static List<String> orderOfRun(List<String> names, int run) {
        return run % 2 == 1 ? names : names.reversed();
    }
}
