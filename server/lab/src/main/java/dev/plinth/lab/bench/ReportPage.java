package dev.plinth.lab.bench;

import dev.plinth.report.HtmlPage;
import dev.plinth.report.LineChart;
import dev.plinth.report.Point;
import dev.plinth.tools.load.Latencies;
import dev.plinth.tools.load.PerSecondSeries;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The report of a benchmark as a self-contained HTML page with the figures, a percentile curve and
 * the throughput of each second. It follows the reader's light or dark theme.
 */
record ReportPage(String command, List<Section> sections) {
    private static final double NANOS_PER_MILLI = 1e6;
    private static final double[] TILE_PERCENTS = {50, 99, 99.9};

    /** The number of points of the percentile curve between 0% and 90%, 90% and 99%, and so on. */
    private static final int DECADE_STEPS = 24;

    /**
     * The x-axis counts the nines of a percentile: 1 is 90%, 2 is 99%. The curve ends at 99.999%.
     */
    private static final double NINES_MAX = 5;

    String html() {
        StringBuilder body = new StringBuilder();
        for (Section section : sections) {
            appendSection(body, section);
        }
        return HtmlPage.of(command, body.toString());
    }

    private static void appendSection(StringBuilder body, Section section) {
        Latencies latencies = section.latencies();
        body.append("<section>\n<h2>").append(HtmlPage.escape(section.name())).append("</h2>\n");
        body.append("<div class=\"tiles\">\n");
        appendTile(body, "calls per second", "%,.0f", section.perSecond());
        appendTile(body, "calls", "%,.0f", (double) latencies.count());
        for (double percent : TILE_PERCENTS) {
            String label = "p" + ReportText.withFewestDigits(percent) + ", ms";
            appendTile(body, label, "%.3f", latencies.percentileNanos(percent) / NANOS_PER_MILLI);
        }
        appendTile(body, "slowest, ms", "%.3f", latencies.slowestNanos() / NANOS_PER_MILLI);
        body.append("</div>\n");
        if (latencies.count() > 0) {
            body.append(percentileChart(latencies));
            body.append(chartsBySecond(latencies.perSecondSeries().all()));
        }
        appendErrors(body, latencies.errors());
        body.append("</section>\n");
    }

    private static void appendTile(StringBuilder body, String label, String format, double value) {
        body.append(HtmlPage.tile(String.format(Locale.ROOT, format, value), label));
    }

    /** Draws latency against the share of calls that were slower, both on logarithmic scales. */
    private static String percentileChart(Latencies latencies) {
        List<Point> points = new ArrayList<>();
        // With a thousand calls, 99.9% is the highest percentile that says anything.
        double nines = Math.min(NINES_MAX, Math.max(1, Math.log10((double) latencies.count())));
        int steps = (int) (nines * DECADE_STEPS);
        for (int i = 0; i <= steps; i++) {
            double x = (double) i / DECADE_STEPS;
            double percent = Math.max(1e-6, 100 * (1 - Math.pow(10, -x))); // Must be above 0.
            points.add(new Point(x, latencies.percentileNanos(percent) / NANOS_PER_MILLI));
        }
        List<LineChart.Mark> marks = new ArrayList<>();
        marks.add(new LineChart.Mark(0, "0%"));
        String[] names = {"90%", "99%", "99.9%", "99.99%", "99.999%"};
        // The 1e-9 allows for rounding errors in the logarithm.
        for (int i = 0; i + 1 <= nines + 1e-9 && i < names.length; i++) {
            marks.add(new LineChart.Mark(i + 1, names[i]));
        }
        LineChart.Line line =
                new LineChart.Line("this share of calls was faster", /* colour= */ 0, points);
        return LineChart.logarithmic(
                "Latency by percentile, ms", marks, List.of(line), LineChart::formatNumber);
    }

    private static String chartsBySecond(PerSecondSeries.Second[] seconds) {
        if (seconds.length < 2) {
            return "";
        }
        List<Point> rate = new ArrayList<>();
        List<Point> mean = new ArrayList<>();
        List<Point> longest = new ArrayList<>();
        for (int i = 0; i < seconds.length; i++) {
            PerSecondSeries.Second second = seconds[i];
            rate.add(new Point(i, (double) second.count()));
            mean.add(new Point(i, second.mean() / NANOS_PER_MILLI));
            longest.add(new Point(i, second.longest() / NANOS_PER_MILLI));
        }
        List<LineChart.Mark> marks = new ArrayList<>();
        // Label at most eight of the seconds.
        int step = Math.max(1, (seconds.length + 7) / 8);
        for (int i = 0; i < seconds.length; i += step) {
            marks.add(new LineChart.Mark(i, i + " s"));
        }
        return LineChart.linear(
                        "Calls begun in each second",
                        marks,
                        List.of(new LineChart.Line("calls", /* colour= */ 0, rate)))
                + LineChart.linear(
                        "Latency of the calls begun in each second, ms",
                        marks,
                        List.of(
                                new LineChart.Line("mean", /* colour= */ 0, mean),
                                new LineChart.Line("slowest", /* colour= */ 1, longest)));
    }

    private static void appendErrors(StringBuilder body, Map<String, Integer> errors) {
        if (errors.isEmpty()) {
            return;
        }
        body.append("<h3>Errors</h3>\n<table>\n<tr><th>error</th><th>calls</th></tr>\n");
        errors.forEach((error, count) ->
                body.append("<tr><td>")
                        .append(HtmlPage.escape(error))
                        .append("</td><td class=\"n\">")
                        .append(count)
                        .append("</td></tr>\n"));
        body.append("</table>\n");
    }
}
