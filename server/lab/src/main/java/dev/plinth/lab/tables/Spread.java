package dev.plinth.lab.tables;

import java.util.List;
import java.util.Locale;
import java.util.function.DoubleFunction;
import java.util.function.ToDoubleFunction;

/**
 * The median and the range of one figure over the rounds of a benchmark, as the tables print them:
 * {@code 12.5 (11.0-14.2)}.
 *
 * @param sorted the results that are not NaN
 */
public record Spread(double[] sorted) {
    public static <T> Spread of(List<T> results, ToDoubleFunction<T> figure) {
        return new Spread(
                results.stream()
                        .mapToDouble(figure)
                        .filter(value -> !Double.isNaN(value))
                        .sorted()
                        .toArray());
    }

    /** Returns NaN if there are no results. */
    public double median() {
        if (sorted.length == 0) {
            return Double.NaN;
        }
        int middle = sorted.length / 2;
        return sorted.length % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
    }

    String text() {
        return text(/* prefix= */ "", Spread::formatNumber);
    }

    String textOfRatios() {
        return text("x", Spread::formatRatio);
    }

    private String text(String prefix, DoubleFunction<String> format) {
        if (sorted.length == 0) {
            return "-";
        }
        String median = prefix + format.apply(median());
        return sorted.length == 1
                ? median
                : "%s (%s-%s)"
                        .formatted(
                                median,
                                format.apply(sorted[0]),
                                format.apply(sorted[sorted.length - 1]));
    }

    static String formatRatio(double value) {
        return String.format(Locale.ROOT, "%.2f", value);
    }

    /** Formats a figure with at least three digits. */
    public static String formatNumber(double value) {
        return value >= 1000
                ? String.format(Locale.ROOT, "%,.0f", value)
                : String.format(Locale.ROOT, value >= 10 ? "%.1f" : "%.3f", value);
    }
}
