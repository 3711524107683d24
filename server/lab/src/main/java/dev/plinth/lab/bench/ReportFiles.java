package dev.plinth.lab.bench;

import dev.plinth.tools.load.Latencies;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;

/**
 * Writes the results of a benchmark as CSV, as an HTML page, or as JSON for perfdash.
 *
 * @param command the names of the program and the command, without flags: {@code benchmark put}
 */
record ReportFiles(String command, List<Section> sections) {
    private static final double NANOS_PER_MILLI = 1e6;
    private static final double[] PERCENTS = {10, 25, 50, 75, 90, 95, 99, 99.9, 99.99, 100};

    /** Writes one line per figure: section, figure, value, unit. */
    void writeCsv(Path file) throws IOException {
        StringBuilder csv = new StringBuilder("section,figure,value,unit\n");
        for (Section section : sections) {
            Latencies latencies = section.latencies();
            appendCsvLine(csv, section, "total", section.elapsedNanos() / 1e9, "s");
            appendCsvLine(csv, section, "calls", (double) latencies.count(), "");
            appendCsvLine(csv, section, "rate", section.perSecond(), "1/s");
            appendCsvLine(
                    csv, section, "fastest", latencies.fastestNanos() / NANOS_PER_MILLI, "ms");
            appendCsvLine(csv, section, "average", latencies.meanNanos() / NANOS_PER_MILLI, "ms");
            appendCsvLine(
                    csv, section, "stddev", latencies.deviationNanos() / NANOS_PER_MILLI, "ms");
            for (double percent : PERCENTS) {
                String figure = "p" + ReportText.withFewestDigits(percent);
                appendCsvLine(
                        csv,
                        section,
                        figure,
                        latencies.percentileNanos(percent) / NANOS_PER_MILLI,
                        "ms");
            }
            latencies
                    .errors()
                    .forEach((error, count) ->
                            appendCsvLine(csv, section, "error: " + error, count, ""));
        }
        Files.writeString(file, csv);
    }

    private static void appendCsvLine(
            StringBuilder csv, Section section, String figure, double value, String unit) {
        csv.append(section.name())
                .append(',')
                .append(quoted(figure))
                .append(',')
                .append(ReportText.withFewestDigits(value))
                .append(',')
                .append(unit)
                .append('\n');
    }

    private static String quoted(String text) {
        return text.chars().anyMatch(c -> ",\"\r\n".indexOf(c) >= 0)
                ? '"' + text.replace("\"", "\"\"") + '"'
                : text;
    }

    void writeHtml(Path file) throws IOException {
        Files.writeString(file, new ReportPage(command, sections).html());
    }

    /**
     * Writes the format that etcd's tool uses for perfdash, Kubernetes's dashboard for benchmarks.
     *
     * @param folder created if missing
     */
    void writePerfdash(Path folder, long wallMillis) throws IOException {
        String operation = command.substring(command.indexOf(' ') + 1);
        String time =
                DateTimeFormatter.ISO_INSTANT.format(
                        Instant.ofEpochMilli(wallMillis).truncatedTo(ChronoUnit.SECONDS));
        StringBuilder items = new StringBuilder();
        for (Section section : sections) {
            items.append(items.isEmpty() ? "" : ",").append(perfdashItem(section));
        }
        Files.createDirectories(folder);
        Files.writeString(
                folder.resolve("EtcdAPI_benchmark_%s_%s.json".formatted(operation, time)),
                """
                {
                  "version": "v1",
                  "dataItems": [%s
                  ]
                }\
                """
                        .formatted(items));
    }

    private String perfdashItem(Section section) {
        Latencies latencies = section.latencies();
        return """

            {
              "data": {
                "Perc50": %s,
                "Perc90": %s,
                "Perc99": %s
              },
              "unit": "ms",
              "labels": {
                "Operation": "%s"
              }
            }\
        """
                .formatted(
                        percentileMillis(latencies, 50),
                        percentileMillis(latencies, 90),
                        percentileMillis(latencies, 99),
                        section.name().toUpperCase(Locale.ROOT));
    }

    /** Formats a percentile in milliseconds, with at most four decimals. */
    private static String percentileMillis(Latencies latencies, double percent) {
        return ReportText.withFewestDigits(
                Math.round(latencies.percentileNanos(percent) / NANOS_PER_MILLI * 10_000)
                        / 10_000.0);
    }
}
