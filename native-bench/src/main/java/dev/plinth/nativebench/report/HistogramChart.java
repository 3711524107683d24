package dev.plinth.nativebench.report;

import dev.plinth.nativebench.measure.Cell;
import dev.plinth.report.Axis;
import dev.plinth.report.Svg;
import java.util.Optional;
import org.HdrHistogram.HistogramIterationValue;

/**
 * Draws the latencies of one write method as a histogram, for the {@link HtmlReport}. The latency
 * axis is logarithmic, and a column's height is its share of all writes. An outline shows the same
 * method while a second writer disturbs the disk.
 */
final class HistogramChart {
    // Vertical positions and heights are in pixels. Horizontal ones are in percent of the width.
    private static final int TOP = 18;
    private static final int BOTTOM = 132;
    private static final int AXIS_HEIGHT = 26;
    private static final int COLUMNS = 64;

    /** Width of all columns together, in percent. One percent stays free on each side. */
    private static final double WIDTH = 98;

    private HistogramChart() {}

    static String draw(Cell alone, Optional<Cell> withSecondWriter, Axis scale) {
        double[] shares = shares(alone, scale);
        double[] secondWriterShares =
                withSecondWriter.map(b -> shares(b, scale)).orElse(new double[COLUMNS]);
        double highest = 0;
        for (int i = 0; i < COLUMNS; i++) {
            highest = Math.max(highest, Math.max(shares[i], secondWriterShares[i]));
        }
        String style = PathStyle.of(alone.writePath());
        Svg svg =
                new Svg(
                        BOTTOM + AXIS_HEIGHT,
                        "Latencies of " + alone.writePath().label() + ", " + alone.load().title());
        scale.drawHorizontal(svg, TOP, BOTTOM, Units::roundTime);
        double width = WIDTH / COLUMNS;
        for (int i = 0; i < COLUMNS; i++) {
            if (shares[i] > 0) {
                // At least one pixel, so that rare latencies can be seen.
                double height = Math.max(1, (BOTTOM - TOP) * shares[i] / highest);
                // The factor 0.94 leaves a gap between the columns.
                svg.rectangle(
                        1 + i * width,
                        BOTTOM - height,
                        width * 0.94,
                        height,
                        "fill " + style,
                        /* details= */ "");
            }
        }
        if (withSecondWriter.isPresent()) {
            drawOutline(svg, secondWriterShares, highest);
        }
        drawMarker(svg, scale, alone, 50, "p50", "end");
        drawMarker(svg, scale, alone, 99, "p99", "start");
        return svg.toString();
    }

    private static void drawOutline(Svg svg, double[] shares, double highest) {
        double width = WIDTH / COLUMNS;
        double previous = BOTTOM;
        for (int i = 0; i < COLUMNS; i++) {
            double y = BOTTOM - (BOTTOM - TOP) * shares[i] / highest;
            double left = 1 + i * width;
            if (previous != y) {
                svg.line(left, previous, left, y, "stroke outline");
            }
            if (y < BOTTOM) {
                svg.line(left, y, left + width, y, "stroke outline");
            }
            previous = y;
        }
    }

    /** Draws a vertical line at a percentile, with its name above it. */
    private static void drawMarker(
            Svg svg, Axis scale, Cell cell, double percent, String name, String anchor) {
        double x = scale.positionOf((double) cell.percentileNanos(percent));
        svg.line(x, TOP - 4, x, BOTTOM, "marker");

        // Near an edge of the image, turn the label inward so that it is not cut off.
        String fittingAnchor = x > 90 ? "end" : x < 10 ? "start" : anchor;
        svg.anchoredText(x, TOP - 7, fittingAnchor, "tick", name);
    }

    /** Returns, for each column, the share of all writes whose latency falls into it. */
    private static double[] shares(Cell cell, Axis scale) {
        double[] shares = new double[COLUMNS];
        for (HistogramIterationValue value : cell.latency().recordedValues()) {
            int column = (int) (scale.fractionOf((double) value.getValueIteratedTo()) * COLUMNS);
            shares[Math.min(COLUMNS - 1, column)] +=
                    (double) value.getCountAtValueIteratedTo() / cell.count();
        }
        return shares;
    }
}
