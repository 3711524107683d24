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
    /** Start of the bars in percent, to the right of the labels. */
    private static final double LEFT = 8;

    /** In percent. Even the shortest call gets a visible bar. */
    private static final double WIDTH_MIN = 0.15;

    private static final int ROW = 18;
    private static final int AXIS = 26;
    private static final double NANOS = 1e9;

    private record Bar(int row, long from, long to, String style, String details) {}

    private final Axis seconds;
    private final List<String> rows = new ArrayList<>();
    private final List<Bar> bars = new ArrayList<>();

    /** Creates an empty timeline. Both times are in nanoseconds since the start of the round. */
    TimelineChart(long begin, long end) {
        seconds = Axis.linear(begin / NANOS, end / NANOS).onto(LEFT, 99);
    }

    TimelineChart members(List<String> names, List<Disturbance> disturbances) {
        for (String name : names) {

            for (Disturbance each : disturbances) {
                if (each.member().equals(name)) {
                    bars.add(
                            new Bar(rows.size(), each.begin(), each.end(), "colour1", each.what()));
                }
            }
            rows.add(name);
        }
        return this;
    }

    /**
     * Adds a row for each client that made one of these calls.
     *
     * @param marked calls to highlight, since a violation is about them
     */
    TimelineChart calls(List<Operation> operations, Set<Operation> marked) {
        List<Integer> clients =
                new ArrayList<>(
                        operations.stream().map(Operation::client).distinct().sorted().toList());
        for (int client : clients) {

            for (Operation each : operations) {
                if (each.client() == client) {
                    String style = color(each) + (marked.contains(each) ? " marked" : "");
                    bars.add(
                            new Bar(rows.size(), each.begin(), each.end(), style, each.toString()));
                }
            }
            rows.add("client " + client);
        }
        return this;
    }

    private static String color(Operation operation) {
        return switch (operation.outcome()) {
            case DONE -> operation.isWrite() ? "colour0" : "colour2";
            case REFUSED -> "quiet";
            case UNKNOWN -> "colour3";
        };
    }

    String svg() {
        int bottom = rows.size() * ROW;
        Svg svg = new Svg(bottom + AXIS, "Timeline");
        seconds.drawAcross(svg, 0, bottom, tick -> LineChart.number(tick) + " s");
        for (int row = 0; row < rows.size(); row++) {
            svg.label(0, row * ROW + ROW - 5, rows.get(row));
        }
        for (Bar bar : bars) {
            if (bar.to() / NANOS >= seconds.low() && bar.from() / NANOS <= seconds.high()) {
                double left = seconds.at(bar.from() / NANOS);
                double width = Math.max(WIDTH_MIN, seconds.at(bar.to() / NANOS) - left);
                svg.rectangle(
                        left,
                        bar.row() * ROW + 2,
                        width,
                        ROW - 4,
                        "fill " + bar.style(),
                        bar.details());
            }
        }
        return "<div class=\"sheet\">" + svg + "</div>\n";
    }
}
