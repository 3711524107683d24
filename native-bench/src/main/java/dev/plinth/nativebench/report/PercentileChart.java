package dev.plinth.nativebench.report;

import dev.plinth.nativebench.measure.Cell;
import dev.plinth.report.Axis;
import dev.plinth.report.Svg;
import java.util.List;

/**
 * Draws the chart of the {@link HtmlReport} that compares the write methods under one load. Each
 * row has a dot at the median, a bar up to the 99th percentile, and a thin line up to the 99.9th.
 */
final class PercentileChart {
    // Vertical positions and heights are in pixels. Horizontal ones are in percent of the width.
    private static final int ROW_HEIGHT = 46;
    private static final int AXIS_HEIGHT = 26;

    private PercentileChart() {}

    /**
     * Returns an axis that fits all these measurements, so that two charts can share it and be
     * compared. It begins a little below the lowest median.
     */
    static Axis scale(List<Cell> cells) {
        long low = Long.MAX_VALUE;
        long high = 0;
        for (Cell cell : cells) {
            low = Math.min(low, cell.percentileNanos(50));
            high = Math.max(high, cell.percentileNanos(99.9));
        }
        return Axis.logarithmic(Math.max(1, low * 0.9), (double) high);
    }

    static String draw(String title, List<Cell> cells, Axis scale) {
        int bottom = cells.size() * ROW_HEIGHT + 4;
        Svg svg = new Svg(bottom + AXIS_HEIGHT, title);
        scale.drawHorizontal(svg, /* top= */ 0, bottom, Units::roundTime);
        int y = 0;
        for (Cell cell : cells) {
            drawRow(svg, scale, cell, y);
            y += ROW_HEIGHT;
        }
        return svg.toString();
    }

    private static void drawRow(Svg svg, Axis scale, Cell cell, int y) {
        String style = PathStyle.of(cell.writePath());
        double p50X = scale.positionOf((double) cell.percentileNanos(50));
        double p99X = scale.positionOf((double) cell.percentileNanos(99));
        double barY = y + 30;
        // Above the bar: the method's name at the left edge, and its figures at the right edge.
        svg.anchoredText(0, y + 18, "start", "name", cell.writePath().label());
        svg.anchoredText(
                100,
                y + 18,
                "end",
                "figure",
                Units.time(cell.percentileNanos(50))
                        + " · "
                        + Units.time(cell.percentileNanos(99)));
        svg.line(
                p99X,
                barY,
                scale.positionOf((double) cell.percentileNanos(99.9)),
                barY,
                "stroke " + style);
        svg.rectangle(
                p50X,
                barY - 4,
                p99X - p50X,
                /* height= */ 8,
                "soft fill " + style,
                /* details= */ "");
        svg.line(p99X, barY - 6, p99X, barY + 6, "stroke " + style);
        svg.dot(p50X, barY, /* radius= */ 5, "fill " + style);
    }
}
