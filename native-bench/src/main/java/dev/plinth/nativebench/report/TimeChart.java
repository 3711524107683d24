package dev.plinth.nativebench.report;

import dev.plinth.nativebench.measure.Cell;
import dev.plinth.nativebench.measure.WritePath;
import dev.plinth.report.LineChart;
import dev.plinth.report.LineChart.Mark;
import dev.plinth.report.Point;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;

/**
 * Draws write latency over time, with a curve for each {@link Cell}, which has the measurements of
 * one write method. The time is divided into slices. A line joins their medians, and a dot shows
 * the slowest write of each slice.
 */
final class TimeChart {
    /** Maximum number of points. More are merged, since a phone has no pixels for them. */
    private static final int POINTS_MAX = 160;

    private TimeChart() {}

    static String draw(String title, List<Cell> cells) {
        LongSummaryStatistics times =
                cells.stream()
                        .flatMap(cell -> cell.points().stream())
                        .mapToLong(Cell.Point::atNanos)
                        .summaryStatistics();
        if (times.getCount() == 0) {
            return "";
        }
        String duration = Units.number((times.getMax() - times.getMin()) / 1e9) + " s";
        List<Mark> marks =
                List.of(
                        new Mark((double) times.getMin(), "0 s"),
                        new Mark((double) times.getMax(), duration));
        return LineChart.logarithmic(
                title, marks, cells.stream().map(TimeChart::line).toList(), Units::roundTime);
    }

    /**
     * Builds the curve of one method. If there are too many slices, it merges neighbouring ones
     * into a point with the mean of their medians and the largest of their maximums.
     */
    private static LineChart.Line line(Cell cell) {
        List<Cell.Point> points = cell.points();
        int groupSize = Math.ceilDiv(points.size(), POINTS_MAX);
        List<Point> medians = new ArrayList<>();
        List<Point> slowest = new ArrayList<>();
        for (int from = 0; from < points.size(); from += groupSize) {
            List<Cell.Point> group =
                    points.subList(from, Math.min(points.size(), from + groupSize));
            double x = (double) group.getFirst().atNanos();
            medians.add(
                    new Point(
                            x,
                            group.stream()
                                    .mapToLong(Cell.Point::medianNanos)
                                    .average()
                                    .orElseThrow()));
            slowest.add(
                    new Point(
                            x,
                            group.stream().mapToDouble(Cell.Point::maxNanos).max().orElseThrow()));
        }
        String name =
                cell.writePath().label()
                        + (cell.writePath() == WritePath.FALLOCATE ? " (etcd)" : "");
        return new LineChart.Line(name, PathStyle.of(cell.writePath()), medians, slowest);
    }
}
