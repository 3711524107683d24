package dev.plinth.nativebench.report;

import dev.plinth.nativebench.measure.Cell;
import dev.plinth.report.Axis;
import dev.plinth.report.Svg;
import java.util.List;

/**
 * Draws the chart of the {@link HtmlReport} that compares the write methods under one load. Each
 * row has a dot at the median, a bar up to the 99th percentile, and a thin line up to the 99.9th.
 */
final class RangeChart {
    private static final int ROW = 46;
    private static final int AXIS = 26;

    private RangeChart() {}

    /**
     * A common axis for all cells, so that two charts can be compared. It begins a little below the
     * lowest median.
     */
    static Axis scale(List<Cell> cells) {
        long low = Long.MAX_VALUE;
        long high = 0;
        for (Cell cell : cells) {
            low = Math.min(low, cell.percentile(50));
            high = Math.max(high, cell.percentile(99.9));
        }
        return Axis.logarithmic(Math.max(1, low * 0.9), (double) high);
    }

    static String draw(String title, List<Cell> cells, Axis scale) {
        int bottom = cells.size() * ROW + 4;
        Svg svg = new Svg(bottom + AXIS, title);
        scale.drawAcross(svg, 0, bottom, Units::roundTime);
        int y = 0;
        for (Cell cell : cells) {
            row(svg, scale, cell, y);
            y += ROW;
        }
        return svg.toString();
    }

    private static void row(Svg svg, Axis scale, Cell cell, int y) {
        String style = PathStyle.of(cell.path());
        double p50 = scale.at((double) cell.percentile(50));
        double p99 = scale.at((double) cell.percentile(99));
        double bar = y + 30;
        svg.letters(0, y + 18, "start", "name", cell.path().label());
        svg.letters(
                100,
                y + 18,
                "end",
                "figure",
                Units.time(cell.percentile(50)) + " · " + Units.time(cell.percentile(99)));
        svg.line(p99, bar, scale.at((double) cell.percentile(99.9)), bar, "stroke " + style);
        svg.rectangle(p50, bar - 4, p99 - p50, 8, "soft fill " + style, "");
        svg.line(p99, bar - 6, p99, bar + 6, "stroke " + style);
        svg.dot(p50, bar, 5, "fill " + style);
    }
}
