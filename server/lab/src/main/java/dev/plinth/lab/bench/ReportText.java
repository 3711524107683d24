package dev.plinth.lab.bench;

import dev.plinth.server.observability.ExpositionFormat;
import dev.plinth.text.GoDuration;
import dev.plinth.tools.load.Latencies;
import dev.plinth.tools.load.PerSecondSeries;
import java.util.Locale;

/**
 * Formats the report in the layout of etcd's benchmark tool.
 *
 * @param isPrecise whether to print all digits instead of four decimals
 * @param hasPerSecondTable whether to add a table with the figures of each second
 * @param epochOffsetNanos added to a call's timestamp, this gives the time since 1970
 */
record ReportText(boolean isPrecise, boolean hasPerSecondTable, long epochOffsetNanos) {
    private static final double NANOS_PER_SECOND = 1e9;
    private static final int BUCKETS = 10;
    private static final int BAR_CELLS = 40;
    private static final double[] PERCENTS = {10, 25, 50, 75, 90, 95, 99, 99.9};

    /** A number with a larger decimal exponent is printed in scientific notation, as in Go. */
    private static final int PLAIN_EXPONENT_MAX = 20;

    String format(Section section) {
        Latencies latencies = section.latencies();
        StringBuilder text = new StringBuilder();
        if (latencies.count() > 0) {
            text.append("\nSummary:\n");
            line(text, "Total", seconds(section.elapsedNanos() / NANOS_PER_SECOND) + ".");
            line(text, "Slowest", seconds(latencies.slowestNanos() / NANOS_PER_SECOND) + ".");
            line(text, "Fastest", seconds(latencies.fastestNanos() / NANOS_PER_SECOND) + ".");
            line(text, "Average", seconds(latencies.meanNanos() / NANOS_PER_SECOND) + ".");
            line(text, "Stddev", seconds(latencies.deviationNanos() / NANOS_PER_SECOND) + ".");
            line(text, "Requests/sec", number(section.perSecond()));
            appendHistogram(text, latencies);
            appendDistribution(text, latencies);
            if (hasPerSecondTable) {
                appendPerSecondTable(text, latencies.perSecondSeries());
            }
        }
        if (!latencies.errors().isEmpty()) {
            text.append("\nError distribution:\n");
            latencies
                    .errors()
                    .forEach((error, count) ->
                            text.append(String.format(Locale.ROOT, "  [%d]\t%s\n", count, error)));
        }
        return text.toString();
    }

    private static void line(StringBuilder text, String label, String value) {
        text.append("  ").append(label).append(":\t").append(value).append('\n');
    }

    private void appendHistogram(StringBuilder text, Latencies latencies) {
        double[] limits = new double[BUCKETS + 1];
        long fastest = latencies.fastestNanos();
        double width = (latencies.slowestNanos() - fastest) / (double) BUCKETS;
        for (int i = 0; i < BUCKETS; i++) {
            limits[i] = fastest + width * i;
        }
        limits[BUCKETS] = (double) latencies.slowestNanos();
        long[] counts = latencies.bucketCounts(limits);
        long largestCount = 1;
        for (long count : counts) {
            largestCount = Math.max(largestCount, count);
        }
        text.append("\nResponse time histogram:\n");
        for (int i = 0; i <= BUCKETS; i++) {
            text.append(
                            String.format(
                                    Locale.ROOT,
                                    "  %s [%d]\t|",
                                    number(limits[i] / NANOS_PER_SECOND),
                                    counts[i]))
                    .append("∎".repeat((int) (counts[i] * BAR_CELLS / largestCount)))
                    .append('\n');
        }
    }

    private void appendDistribution(StringBuilder text, Latencies latencies) {
        text.append("\nLatency distribution:\n");
        for (double percent : PERCENTS) {
            // Like in etcd's tool, there is no line if too few calls were made for a percentile.
            long index = (long) Math.ceil(percent * latencies.count() / 100);
            if (index >= latencies.count()) {
                continue;
            }
            long nanos = latencies.nanosAtIndex(index);
            if (nanos > 0) {
                text.append(
                        "  %s%% in %s.\n"
                                .formatted(
                                        withFewestDigits(percent),
                                        seconds(nanos / NANOS_PER_SECOND)));
            }
        }
    }

    private void appendPerSecondTable(StringBuilder text, PerSecondSeries series) {
        text.append("\nSample in one second (unix latency throughput):\n")
                .append(
                        "UNIX-SECOND,MIN-LATENCY-MS,AVG-LATENCY-MS,MAX-LATENCY-MS,AVG-THROUGHPUT\n");
        for (PerSecondSeries.Second second : series.all()) {
            text.append(second.number() + Math.floorDiv(epochOffsetNanos, (long) NANOS_PER_SECOND))
                    .append(',')
                    .append(GoDuration.format(second.shortest()))
                    .append(',')
                    .append(GoDuration.format(second.mean()))
                    .append(',')
                    .append(GoDuration.format(second.longest()))
                    .append(',')
                    .append(second.count())
                    .append('\n');
        }
    }

    private String seconds(double seconds) {
        return number(seconds) + " secs";
    }

    private String number(double value) {
        return isPrecise ? withFewestDigits(value) : String.format(Locale.ROOT, "%4.4f", value);
    }

    /** Formats a number with as few digits as possible, like Go's {@code %g}. */
    static String withFewestDigits(double value) {
        return ExpositionFormat.formatShortest(value, PLAIN_EXPONENT_MAX);
    }
}
