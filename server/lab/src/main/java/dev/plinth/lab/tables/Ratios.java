package dev.plinth.lab.tables;

import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The ratios between two servers' benchmark results. They can be stored in a file, so that a later
 * run can find regressions. Ratios depend less on the machine than the results themselves.
 *
 * <p>Each line of the file contains the load (the title of a table), the name of a figure and the
 * ratio, separated by tabs. Empty lines and lines that start with {@code #} are ignored.
 */
public final class Ratios {
    /**
     * Ratios that are worse by more than this factor are reported. Medians of five rounds vary by
     * 20 %.
     */
    private static final double TOLERANCE = 1.25;

    private static final int COLUMNS = 3;

    private record Key(String load, String figure) {}

    private record Ratio(double value, boolean isHigherBetter) {}

    private final Map<Key, Ratio> ratios = new LinkedHashMap<>();

    public <T> void add(ComparisonTable<T> table) {
        add(new RunsTable<>(table.title(), List.of(table)));
    }

    public <T> void add(RunsTable<T> table) {
        for (Figure<T> figure : table.figures()) {
            double ratio = table.ratio(figure);
            if (!Double.isNaN(ratio)) {
                ratios.put(
                        new Key(withoutRounds(table.title()), figure.name()),
                        new Ratio(ratio, figure.isHigherBetter()));
            }
        }
    }

    /**
     * Removes the number of rounds or runs from a title, so that results with different numbers can
     * be compared.
     */
    private static String withoutRounds(String title) {
        return title.replaceFirst(", \\d+ (rounds|runs)$", "");
    }

    void write(Path file) throws IOException {
        StringBuilder text = new StringBuilder();
        ratios.forEach((key, ratio) ->
                text.append(
                        String.format(
                                Locale.ROOT,
                                "%s\t%s\t%.3f%n",
                                key.load(),
                                key.figure(),
                                ratio.value())));
        Files.writeString(file, text);
    }

    /**
     * Compares with the ratios in a file. Returns one line for each figure that is worse now.
     *
     * @throws IOException if the file cannot be read, or contains none of the measured loads
     */
    List<String> worseThan(Path file) throws IOException {
        List<String> worse = new ArrayList<>();
        boolean hasMatchingLine = false;
        int lineNumber = 0;
        for (String line : Files.readString(file, StandardCharsets.UTF_8).lines().toList()) {
            lineNumber++;
            if (line.isBlank() || line.startsWith("#")) {
                continue;
            }
            String[] columns = line.strip().split("\t", -1);
            double before = columns.length == COLUMNS ? parseOrNaN(columns[2]) : Double.NaN;
            if (Double.isNaN(before)) {
                throw new IOException(
                        "%s:%s: expected a load, a figure and a ratio, separated by tabs: %s"
                                .formatted(file, lineNumber, line));
            }
            Ratio now = ratios.get(new Key(columns[0], columns[1]));
            if (now == null) {
                continue;
            }
            hasMatchingLine = true;
            double regressionFactor =
                    now.isHigherBetter() ? before / now.value() : now.value() / before;
            if (regressionFactor > TOLERANCE) {
                worse.add(
                        String.format(
                                Locale.ROOT,
                                "worse than before: %s: %s: x%.2f, was x%.2f",
                                columns[0],
                                columns[1],
                                now.value(),
                                before));
            }
        }
        if (!hasMatchingLine) {
            throw new IOException(
                    file + " has no ratios for these loads; --record writes the current ones");
        }
        return worse;
    }

    /** Returns one line for each measured load of which the file has no ratio. */
    List<String> missingIn(Path file) throws IOException {
        List<String> lines = Files.readAllLines(file);
        return ratios.keySet().stream()
                .map(Key::load)
                .distinct()
                .filter(load ->
                        lines.stream().noneMatch(line -> line.strip().startsWith(load + "\t")))
                .map(load -> "not compared, because the file lacks it: " + load)
                .toList();
    }

    private static double parseOrNaN(String ratio) {
        try {
            return Double.parseDouble(ratio);
        } catch (NumberFormatException _) {
            return Double.NaN;
        }
    }
}
