package dev.plinth.lab.compare;

import dev.plinth.lab.tables.ComparisonTable;
import dev.plinth.report.HtmlPage;
import dev.plinth.report.LineChart;
import dev.plinth.report.Point;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * Writes the HTML page of {@code bench compare --html}. Each measured load gets a table, and charts
 * of its rounds.
 */
final class ComparisonPage {
    /**
     * A chart shows at most this many servers, because the page has no more colours. The table
     * shows all servers.
     */
    private static final int LINES_MAX = 4;

    private ComparisonPage() {}

    /**
     * Returns the HTML of the page. {@code firstRequests} has the figures of the first requests
     * after a server's start, and is empty if they were not measured.
     */
    static String of(
            List<ComparisonTable<FirstRequests>> firstRequests,
            List<ComparisonTable<ThroughputRound>> tables) {
        StringBuilder body =
                new StringBuilder(
                        "<p class=\"quiet\">Median (lowest-highest) of the rounds, and its ratio to the"
                                + " first server's.</p>\n");
        for (ComparisonTable<FirstRequests> table : firstRequests) {
            openSection(body, table);
            body.append("</section>\n");
        }
        for (ComparisonTable<ThroughputRound> table : tables) {
            openSection(body, table);
            // A chart needs at least two rounds. All servers have the same number of them.
            if (table.rounds().values().iterator().next().size() > 1) {
                body.append(chart("Calls per second, by round", table, ThroughputRound::perSecond));
                body.append(chart("Latency p99 by round, ms", table, ThroughputRound::p99Millis));
            }
            body.append("</section>\n");
        }
        return HtmlPage.of("Servers compared", body.toString());
    }

    /** Appends the start of a section with the table. The caller closes the section. */
    private static <T> void openSection(StringBuilder body, ComparisonTable<T> table) {
        body.append("<section>\n<h2>").append(HtmlPage.escape(table.title())).append("</h2>\n");
        body.append("<div class=\"scroll\"><table>\n<tr><th></th>");
        table.rounds()
                .keySet()
                .forEach(name ->
                        body.append("<th class=\"n\" colspan=\"2\">")
                                .append(HtmlPage.escape(name))
                                .append("</th>"));
        body.append("</tr>\n");
        for (ComparisonTable.Figure<T> figure : table.figures()) {
            body.append("<tr><td>").append(HtmlPage.escape(figure.name())).append("</td>");
            for (ComparisonTable.Cell cell : table.cells(figure)) {
                body.append("<td class=\"n\">")
                        .append(cell.median())
                        .append("</td><td>")
                        .append(cell.ratio().isEmpty() ? "" : "<b>" + cell.ratio() + "</b>")
                        .append("</td>");
            }
            body.append("</tr>\n");
        }
        body.append("</table></div>\n");
    }

    private static String chart(
            String title,
            ComparisonTable<ThroughputRound> table,
            ToDoubleFunction<ThroughputRound> figure) {
        List<LineChart.Line> lines = new ArrayList<>();
        List<LineChart.Mark> marks = new ArrayList<>();
        table.rounds()
                .forEach((name, rounds) -> {
                    List<Point> points = new ArrayList<>();
                    for (int i = 0; i < rounds.size(); i++) {
                        points.add(new Point(i + 1.0, figure.applyAsDouble(rounds.get(i))));
                    }
                    lines.add(new LineChart.Line(name, /* colour= */ lines.size(), points));
                });
        for (int i = 1; i <= lines.getFirst().points().size(); i++) {
            marks.add(new LineChart.Mark(i, String.valueOf(i)));
        }
        return LineChart.linear(title, marks, lines.subList(0, Math.min(LINES_MAX, lines.size())));
    }
}
