package dev.plinth.lab.torture;

import dev.plinth.lab.torture.faults.FaultLog.Disturbance;
import dev.plinth.lab.torture.history.Operation;
import dev.plinth.report.Axis;
import dev.plinth.report.LineChart;
import dev.plinth.report.Svg;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * The SVG timeline in a {@link FailurePage}. It has a row for each member with its faults, and a
 * row for each client with its calls. Pointing at a bar shows the details.
 */
final class TimelineChart {
    /** Where the bars start, to the right of the labels, in percent of the chart's width. */
    private static final double LEFT_PERCENT = 8;

    /** The least width of a bar in percent, so that even the shortest call is visible. */
    private static final double WIDTH_PERCENT_MIN = 0.15;

    private static final int ROW_HEIGHT = 18;
    private static final int AXIS_HEIGHT = 26;
    private static final double NANOS_PER_SECOND = 1e9;

    private record Bar(int row, long beginNanos, long endNanos, String style, String details) {}

    private final Axis timeAxis;
    private final List<String> rowLabels = new ArrayList<>();
    private final List<Bar> bars = new ArrayList<>();

    /** Creates an empty timeline. Both times are in nanoseconds since the start of the round. */
    TimelineChart(long begin, long end) {
        timeAxis =
                Axis.linear(begin / NANOS_PER_SECOND, end / NANOS_PER_SECOND)
                        .drawnBetween(LEFT_PERCENT, /* last= */ 99);
    }

    /** Adds a row for each member, with a bar for each of its faults. */
    TimelineChart addMemberRows(List<String> names, List<Disturbance> disturbances) {
        for (String name : names) {
            for (Disturbance each : disturbances) {
                if (each.member().equals(name)) {
                    bars.add(
                            new Bar(
                                    rowLabels.size(),
                                    each.begin(),
                                    each.end(),
                                    "colour1",
                                    each.description()));
                }
            }
            rowLabels.add(name);
        }
        return this;
    }

    /**
     * Adds a row for each client that made one of these calls.
     *
     * @param marked calls to highlight, since a violation is about them
     */
    TimelineChart addClientRows(List<Operation> operations, Set<Operation> marked) {
        List<Integer> clients =
                new ArrayList<>(
                        operations.stream().map(Operation::client).distinct().sorted().toList());
        for (int client : clients) {
            for (Operation each : operations) {
                if (each.client() == client) {
                    String style = cssClass(each) + (marked.contains(each) ? " marked" : "");
                    bars.add(
                            new Bar(
                                    rowLabels.size(),
                                    each.begin(),
                                    each.end(),
                                    style,
                                    each.toString()));
                }
            }
            rowLabels.add("client " + client);
        }
        return this;
    }

    private static String cssClass(Operation operation) {
        return switch (operation.outcome()) {
            case DONE -> operation.isWrite() ? "colour0" : "colour2";
            case REFUSED -> "quiet";
            case UNKNOWN -> "colour3";
        };
    }

    String svg() {
        int bottom = rowLabels.size() * ROW_HEIGHT;
        Svg svg = new Svg(bottom + AXIS_HEIGHT, "Timeline");
        timeAxis.drawHorizontal(
                svg, /* top= */ 0, bottom, tick -> LineChart.formatNumber(tick) + " s");
        for (int row = 0; row < rowLabels.size(); row++) {
            svg.label(0, row * ROW_HEIGHT + ROW_HEIGHT - 5, rowLabels.get(row));
        }
        for (Bar bar : bars) {
            if (bar.endNanos() / NANOS_PER_SECOND >= timeAxis.low()
                    && bar.beginNanos() / NANOS_PER_SECOND <= timeAxis.high()) {
                double left = timeAxis.positionOf(bar.beginNanos() / NANOS_PER_SECOND);
                double width =
                        Math.max(
                                WIDTH_PERCENT_MIN,
                                timeAxis.positionOf(bar.endNanos() / NANOS_PER_SECOND) - left);
                svg.rectangle(
                        left,
                        bar.row() * ROW_HEIGHT + 2,
                        width,
                        ROW_HEIGHT - 4,
                        "fill " + bar.style(),
                        bar.details());
            }
        }
        return "<div class=\"sheet\">" + svg + "</div>\n";
    }
}
