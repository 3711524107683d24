package dev.plinth.lab.torture;

import dev.plinth.lab.torture.faults.FaultLog.Disturbance;
import dev.plinth.lab.torture.history.Operation;
import dev.plinth.report.HtmlPage;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * An SVG timeline. It has a row for each member with its faults, and a row for each client with its
 * calls. Pointing at a bar shows the details.
 */
final class Timeline {
    private static final int WIDTH = 1000;
    private static final int LEFT = 70;
    private static final int ROW = 18;
    private static final int TOP = 22;
    private static final int TICKS = 8;
    private static final double NANOS = 1e9;

    private final long begin;
    private final long end;
    private final StringBuilder bars = new StringBuilder();
    private int rows;

    /** Creates an empty timeline. Both times are in nanoseconds since the start of the round. */
    Timeline(long begin, long end) {
        this.begin = begin;
        this.end = Math.max(end, begin + 1);
    }

    /** Adds a row for each member. */
    Timeline members(List<String> names, List<Disturbance> disturbances) {
        for (String name : names) {
            label(name);
            for (Disturbance each : disturbances) {
                if (each.member().equals(name)) {
                    bar(each.begin(), each.end(), "var(--line1)", each.what(), false);
                }
            }
            rows++;
        }
        return this;
    }

    /**
     * Adds a row for each client that made one of these calls.
     *
     * @param marked calls to highlight, since a violation is about them
     */
    Timeline calls(List<Operation> operations, Set<Operation> marked) {
        List<Integer> clients =
                new ArrayList<>(
                        operations.stream().map(Operation::client).distinct().sorted().toList());
        for (int client : clients) {
            label("client " + client);
            for (Operation each : operations) {
                if (each.client() == client) {
                    bar(
                            each.begin(),
                            each.end(),
                            color(each),
                            each.toString(),
                            marked.contains(each));
                }
            }
            rows++;
        }
        return this;
    }

    private static String color(Operation operation) {
        return switch (operation.outcome()) {
            case DONE -> operation.isWrite() ? "var(--line0)" : "var(--line2)";
            case REFUSED -> "var(--faint)";
            case UNKNOWN -> "var(--line3)";
        };
    }

    private void label(String text) {
        bars.append(
                String.format(
                        Locale.ROOT,
                        "<text x=\"4\" y=\"%d\">%s</text>%n",
                        TOP + rows * ROW + ROW - 5,
                        HtmlPage.escape(text)));
    }

    private void bar(long from, long to, String color, String title, boolean isMarked) {
        if (to < begin || from > end) {
            return;
        }
        double left = x(Math.max(from, begin));
        // Even the shortest call gets a visible bar.
        double width = Math.max(1.5, x(Math.min(to, end)) - left);
        bars.append(
                String.format(
                        Locale.ROOT,
                        "<rect x=\"%.1f\" y=\"%d\" width=\"%.1f\" height=\"%d\" rx=\"2\" style=\"fill:%s%s\"><title>%s</title></rect>%n",
                        left,
                        TOP + rows * ROW + 2,
                        width,
                        ROW - 4,
                        color,
                        isMarked ? ";stroke:var(--text);stroke-width:2" : "",
                        HtmlPage.escape(title)));
    }

    private double x(long time) {
        return LEFT + (WIDTH - LEFT - 10) * ((double) (time - begin) / (end - begin));
    }

    String svg() {
        int height = TOP + rows * ROW + 4;
        StringBuilder svg =
                new StringBuilder(
                        String.format(Locale.ROOT, "<svg viewBox=\"0 0 %d %d\">%n", WIDTH, height));
        for (int i = 0; i <= TICKS; i++) {
            long time = begin + (end - begin) / TICKS * i;
            svg.append(
                    String.format(
                            Locale.ROOT,
                            "<line class=\"rule\" x1=\"%.1f\" x2=\"%.1f\" y1=\"%d\" y2=\"%d\"/><text x=\"%.1f\" y=\"14\">%.2f s</text>%n",
                            x(time),
                            x(time),
                            TOP,
                            height,
                            x(time) - 12,
                            time / NANOS));
        }
        return svg.append(bars).append("</svg>\n").toString();
    }
}
