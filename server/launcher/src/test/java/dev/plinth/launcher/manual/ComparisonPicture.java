package dev.plinth.launcher.manual;

import dev.plinth.launcher.manual.Measurements.Pair;
import dev.plinth.report.Axis;
import dev.plinth.report.Svg;
import java.util.List;
import java.util.Locale;

/** Draws the README's picture: two bars for each measurement, grouped by who is ahead. */
final class ComparisonPicture {
    private static final int WIDTH = 760;
    private static final int TOP = 64;
    private static final int ROW_HEIGHT = 62;
    private static final int BAR_HEIGHT = 13;

    // Across, in percent of the width.
    private static final double MARGIN = 2.5;
    private static final double COLUMN = 49;
    private static final double NAME = 6;
    private static final double LONGEST_BAR = 29;
    private static final double SHORTEST_BAR = 0.15;

    private ComparisonPicture() {}

    static String of(Measurements page) {
        List<Pair> pairs = pairs(page);
        List<Pair> won = pairs.stream().filter(Pair::isPlinthAhead).toList();
        List<Pair> lost = pairs.stream().filter(pair -> !pair.isPlinthAhead()).toList();
        int height = TOP + Math.max(won.size(), lost.size()) * ROW_HEIGHT + 14;
        Svg svg = new Svg(height, "Plinth beside etcd");
        column(svg, MARGIN, "Plinth is ahead", won);
        column(svg, MARGIN + COLUMN, "etcd is ahead", lost);
        svg.anchoredText(
                MARGIN,
                height - 14,
                "start",
                "quiet",
                "Shorter is better. Each pair of bars has its own scale, which starts at zero.");
        String shapes = svg.toString().replaceAll("><(?=text|rect)", ">\n<");
        return framed(shapes, height);
    }

    /** The file has its own background, because a page's theme can differ from the system's. */
    private static String framed(String shapes, int height) {
        return String.format(
                Locale.ROOT,
                """
                <svg xmlns="http://www.w3.org/2000/svg" width="%1$d" height="%2$d" viewBox="0 0 %1$d %2$d">
                <!-- Drawn by FiguresTest from the performance page. Do not edit. -->
                <style>
                text { font: 13px system-ui, sans-serif; fill: #1d2125; }
                .heading { font-size: 16px; font-weight: bold; } .quiet { font-size: 12px; fill: #5b646e; }
                .sheet { fill: #fff; stroke: #dcdfe3; } .etcd { fill: #8b949e; } .Plinth { fill: #1f6feb; }
                @media (prefers-color-scheme: dark) {
                  text { fill: #e3e6e9; } .quiet { fill: #99a1aa; }
                  .sheet { fill: #14171a; stroke: #343a41; } .etcd { fill: #737c86; } .Plinth { fill: #6cb0ff; }
                }
                </style>
                <rect class="sheet" x="0.5" y="0.5" width="%3$d" height="%4$d" rx="8"/>
                %5$s
                </svg>
                """,
                WIDTH,
                height,
                WIDTH - 1,
                height - 1,
                shapes);
    }

    private static List<Pair> pairs(Measurements page) {
        String beside = "Puts beside other work";
        String users = "As users run it";
        String start = "After a start";
        return List.of(
                page.pair("Round trips of a put at a follower", "", "Round trips", "put at a foll"),
                page.pair("CPU time per update at 300 updates/s", "ms", users, "CPU time"),
                page.pair("Put p99 during a defragmentation", "ms", beside, "during a defrag"),
                page.pair("Memory of three members at 300 updates/s", "MB", users, "memory of"),
                page.pair("Memory of a new member", "MB", "Memory", "a new member"),
                page.pair("Restart of one small member", "s", start, "time until ready"),
                page.pair(
                        "p99 in the 15 s after all members restart", "ms", start, "three members"),
                page.pair("p99 of light puts on three members", "ms", beside, "undisturbed, th"),
                page.pair("CPU time for a restart", "s", start, "CPU time until ready"));
    }

    private static void column(Svg svg, double left, String heading, List<Pair> pairs) {
        svg.anchoredText(left, 32, "start", "heading", heading);
        int y = TOP;
        for (Pair pair : pairs) {
            double longest = Math.max(Pair.value(pair.etcd()), Pair.value(pair.plinth()));
            Axis lengths = Axis.linear(0, longest).drawnBetween(0, LONGEST_BAR);
            svg.anchoredText(left, y, "start", "label", pair.label());
            bar(svg, left, y + 7, "etcd", lengths, pair.etcd(), pair.unit());
            bar(svg, left, y + 10 + BAR_HEIGHT, "Plinth", lengths, pair.plinth(), pair.unit());
            y += ROW_HEIGHT;
        }
    }

    private static void bar(
            Svg svg,
            double left,
            int top,
            String program,
            Axis lengths,
            String figure,
            String unit) {
        double length = Math.max(SHORTEST_BAR, lengths.positionOf(Pair.value(figure)));
        int baseline = top + BAR_HEIGHT - 2;
        svg.anchoredText(left, baseline, "start", "quiet", program)
                .rectangle(left + NAME, top, length, BAR_HEIGHT, program, "")
                .anchoredText(
                        left + NAME + length + 0.8,
                        baseline,
                        "start",
                        "figure",
                        (figure + " " + unit).strip());
    }
}
