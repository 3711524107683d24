package dev.plinth.nativebench.report;

import dev.plinth.nativebench.measure.BenchResult;
import dev.plinth.nativebench.measure.Cell;
import dev.plinth.nativebench.measure.DiskLoad;
import java.util.Locale;

/** Formats the result of {@code plinth disk bench} for the terminal. */
public final class BenchText {
    static final double[] PERCENTILES = {50, 99, 99.9, 99.99};

    private BenchText() {}

    /** Returns a table for each load, followed by the verdict. */
    public static String of(BenchResult result, Verdict verdict) {
        StringBuilder text = new StringBuilder();
        for (DiskLoad load : result.loads()) {
            appendTable(result, load, text);
        }
        text.append(
                String.format(
                        Locale.ROOT,
                        "Zero fill: %.0f MB/s%n%n",
                        result.zeroFillBytesPerSecond() / 1e6));
        text.append("Verdict: ")
                .append(verdict.grade().name().toLowerCase(Locale.ROOT))
                .append(System.lineSeparator())
                .append("  ")
                .append(verdict.reason())
                .append(System.lineSeparator());
        for (String hint : verdict.advice()) {
            text.append("  - ").append(hint).append(System.lineSeparator());
        }
        return text.toString();
    }

    private static void appendTable(BenchResult result, DiskLoad load, StringBuilder text) {
        text.append(load.title()).append(System.lineSeparator());
        text.append(
                "  %-19s %9s %9s %9s %9s %9s %10s%n"
                        .formatted("path", "p50", "p99", "p99.9", "p99.99", "max", "writes"));
        // A cell has the measurements of one write method under this load.
        for (Cell cell : result.cells(load)) {
            text.append("  %-19s".formatted(cell.writePath().label()));
            for (double percentile : PERCENTILES) {
                text.append(" %9s".formatted(percentile(cell, percentile)));
            }
            text.append(
                    " %9s %10s%n"
                            .formatted(
                                    Units.time(cell.latency().getMaxValue()),
                                    Units.rate(cell.writesPerSecond())));
        }
        text.append(System.lineSeparator());
    }

    /** Formats a percentile, or a dash if there were too few writes for it. */
    static String percentile(Cell cell, double percentile) {
        return cell.hasEnoughWritesFor(percentile)
                ? Units.time(cell.percentileNanos(percentile))
                : "–";
    }
}
