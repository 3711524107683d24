package dev.plinth.lab.keyspaces;

import dev.plinth.lab.tables.Spread;
import java.math.BigDecimal;
import java.util.Locale;

/**
 * A table of {@code bench keyspaces}. Each line has a figure, perhaps a reference figure and the
 * ratio of the two, and whether a target is met. A figure that was not measured is NaN.
 */
final class KeyspacesReport {
    private final StringBuilder text = new StringBuilder();

    /**
     * Begins a table with its title and the headings of its columns.
     *
     * @param measured the heading of the measured figures
     * @param reference the heading of the figures that the measured ones are compared with; empty
     *     for none
     */
    KeyspacesReport(String title, String measured, String reference) {
        text.append(title).append('\n');
        line("", measured, reference, reference.isEmpty() ? "" : "ratio", "target");
    }

    KeyspacesReport figure(String name, double value) {
        return figure(name, value, Double.NaN);
    }

    KeyspacesReport figure(String name, double value, double reference) {
        return row(name, value, reference, /* target= */ "");
    }

    /** Adds a figure that must not exceed a limit. */
    KeyspacesReport atMost(String name, double value, double reference, double limit) {
        return row(name, value, reference, verdict("at most ", limit, value));
    }

    KeyspacesReport atMost(String name, double value, double limit) {
        return atMost(name, value, Double.NaN, limit);
    }

    /** Adds a figure whose ratio to the reference must not exceed a limit. */
    KeyspacesReport ratioAtMost(String name, double value, double reference, double limit) {
        return row(
                name, value, reference, verdict("ratio at most ", limit, ratio(value, reference)));
    }

    private static double ratio(double value, double reference) {
        return reference > 0 ? value / reference : Double.NaN;
    }

    private static String verdict(String prefix, double limit, double value) {
        return prefix
                + BigDecimal.valueOf(limit).stripTrailingZeros().toPlainString()
                + (Double.isNaN(value) ? ": not measured" : value <= limit ? ": met" : ": MISSED");
    }

    private KeyspacesReport row(String name, double value, double reference, String target) {
        line(name, format(value), format(reference), format(ratio(value, reference)), target);
        return this;
    }

    private static String format(double value) {
        if (Double.isNaN(value)) {
            return "";
        }
        return value == Math.rint(value)
                ? String.format(Locale.ROOT, "%,.0f", value)
                : Spread.formatNumber(value);
    }

    private void line(String name, String value, String reference, String ratio, String target) {
        text.append(
                        String.format(
                                        Locale.ROOT,
                                        "  %-44s %12s %12s %8s  %s",
                                        name,
                                        value,
                                        reference,
                                        ratio,
                                        target)
                                .stripTrailing())
                .append('\n');
    }

    String text() {
        return text.toString();
    }
}
