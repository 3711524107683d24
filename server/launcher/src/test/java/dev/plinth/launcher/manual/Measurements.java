package dev.plinth.launcher.manual;

import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Reads figures from the tables of the performance page. */
record Measurements(String page) {
    /**
     * The medians of one row, as the page prints them.
     *
     * @param label what was measured; a smaller figure is better
     */
    record Pair(String label, String unit, String etcd, String plinth) {
        static double value(String figure) {
            return Double.parseDouble(figure.replace(",", ""));
        }

        boolean isPlinthAhead() {
            return value(plinth) <= value(etcd);
        }
    }

    /**
     * Takes the first columns whose titles begin with "etcd" and with "Plinth".
     *
     * @param section the heading above the table
     * @param row the start of the row's first cell; the first such row counts
     */
    Pair pair(String label, String unit, String section, String row) {
        List<String> titles = List.of();
        String previous = "";
        for (String line : linesOf(section)) {
            if (line.startsWith("|---")) {
                titles = cells(previous);
            } else if (line.startsWith("| " + row)) {
                return new Pair(
                        label, unit, median(line, titles, "etcd"), median(line, titles, "Plinth"));
            }
            previous = line;
        }
        throw new AssertionError("the section \"" + section + "\" has no row \"" + row + "\"");
    }

    private List<String> linesOf(String section) {
        return page.lines()
                .dropWhile(line -> !line.equals("## " + section))
                .skip(1)
                .takeWhile(line -> !line.startsWith("## "))
                .toList();
    }

    private static String median(String line, List<String> titles, String program) {
        int column =
                IntStream.range(0, titles.size())
                        .filter(each -> titles.get(each).startsWith(program))
                        .findFirst()
                        .orElseThrow(() -> new AssertionError("no " + program + " in " + titles));
        // A range may follow.
        return cells(line).get(column).split(" ", -1)[0];
    }

    private static List<String> cells(String line) {
        return Stream.of(line.split("\\|", -1)).skip(1).map(String::strip).toList();
    }
}
