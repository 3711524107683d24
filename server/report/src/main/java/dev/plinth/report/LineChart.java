package dev.plinth.report;

import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.function.DoubleFunction;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/** Draws a line chart with its title and legend, as HTML for the body of an {@link HtmlPage}. */
public final class LineChart {
    // Vertical positions, in pixels from the top of the image.
    private static final int TOP = 14;
    private static final int BOTTOM = 200;
    private static final int HEIGHT = 226;

    /**
     * Where the lines start, in percent of the width. That leaves room for the labels even on a
     * phone.
     */
    private static final double LEFT = 13;

    /**
     * A line.
     *
     * @param colour a CSS class; see {@link HtmlPage}
     * @param dots further points, which the line does not join
     */
    public record Line(String name, String colour, List<Point> points, List<Point> dots) {
        /** A line in one of the page's four colours, numbered from 0. */
        public Line(String name, int colour, List<Point> points) {
            this(name, "colour" + colour, points, List.of());
        }
    }

    /** A label below the chart. */
    public record Mark(double x, String label) {}

    private LineChart() {}

    /** Draws lines on a scale that starts at zero. At least one of them must have a point. */
    public static String linear(String title, List<Mark> marks, List<Line> lines) {
        return draw(
                title,
                marks,
                lines,
                Axis.fromZero(bounds(lines, Point::y).getMax()),
                LineChart::formatNumber);
    }

    /** Draws lines on a logarithmic scale. {@code label} formats the values on that scale. */
    public static String logarithmic(
            String title, List<Mark> marks, List<Line> lines, DoubleFunction<String> label) {
        // A logarithmic scale has no zero, so values below 0.0001 count as 0.0001.
        DoubleSummaryStatistics yBounds = bounds(lines, point -> Math.max(point.y(), 1e-4));
        return draw(
                title,
                marks,
                lines,
                Axis.logarithmic(yBounds.getMin() * 0.9, yBounds.getMax()),
                label);
    }

    /** Formats a number with as many decimals as it needs, up to four. */
    public static String formatNumber(double value) {
        return String.format(Locale.ROOT, "%,.4f", value).replaceAll("\\.?0{1,4}$", "");
    }

    private static DoubleSummaryStatistics bounds(List<Line> lines, ToDoubleFunction<Point> value) {
        return lines.stream()
                .flatMap(line -> Stream.concat(line.points().stream(), line.dots().stream()))
                .mapToDouble(value)
                .filter(Double::isFinite)
                .summaryStatistics();
    }

    private static String draw(
            String title,
            List<Mark> marks,
            List<Line> lines,
            Axis valueAxis,
            DoubleFunction<String> label) {
        DoubleSummaryStatistics xBounds = bounds(lines, Point::x);
        Axis xAxis = Axis.linear(xBounds.getMin(), xBounds.getMax()).drawnBetween(LEFT, 99.5);
        Axis yAxis = valueAxis.drawnBetween(BOTTOM, TOP);
        Svg svg = new Svg(HEIGHT, title);
        yAxis.drawVertical(svg, label);
        marks.forEach(mark -> svg.label(xAxis.positionOf(mark.x()), BOTTOM + 18, mark.label()));
        StringBuilder legend = new StringBuilder();
        for (Line line : lines) {
            legend.append(HtmlPage.legend(line.colour(), line.name()));
            line.dots()
                    .forEach(dot ->
                            svg.dot(
                                    xAxis.positionOf(dot.x()),
                                    yAxis.positionOf(dot.y()),
                                    /* radius= */ 1.8,
                                    "soft fill " + line.colour()));
            for (int i = 1; i < line.points().size(); i++) {
                Point from = line.points().get(i - 1);
                Point to = line.points().get(i);
                svg.line(
                        xAxis.positionOf(from.x()),
                        yAxis.positionOf(from.y()),
                        xAxis.positionOf(to.x()),
                        yAxis.positionOf(to.y()),
                        "stroke " + line.colour());
            }
        }
        return "<div class=\"sheet\"><h3>%s</h3><div class=\"legend\">%s</div>%s</div>\n"
                .formatted(HtmlPage.escape(title), legend, svg);
    }
}
