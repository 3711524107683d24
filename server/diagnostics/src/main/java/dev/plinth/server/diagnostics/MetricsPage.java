package dev.plinth.server.diagnostics;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses a member's metrics from Prometheus' text format, for the rules of {@code plinth ctl
 * doctor}. Lines that it does not understand are skipped.
 */
public final class MetricsPage {
    /** One line of the page: the labels and the value of one series. */
    record Reading(Map<String, String> labels, double value) {
        String label(String name) {
            return labels.getOrDefault(name, "");
        }
    }

    private static final Pattern LINE = Pattern.compile("([a-zA-Z_:][\\w:]*+)(?:\\{(.*)})? (\\S+)");
    private static final Pattern LABEL = Pattern.compile("(\\w++)=\"((?:[^\"\\\\]++|\\\\.)*+)\"");
    private static final Pattern ESCAPE = Pattern.compile("\\\\([\"\\\\])");

    private final Map<String, List<Reading>> readings = new HashMap<>();

    public MetricsPage(String text) {
        text.lines()
                // No rule reads the gRPC metrics.
                .filter(line -> !line.startsWith("grpc_"))
                .map(LINE::matcher)
                .filter(Matcher::matches)
                .forEach(this::add);
    }

    private void add(Matcher line) {
        double value;
        try {
            value = Double.parseDouble(line.group(3));
        } catch (NumberFormatException _) {
            return;
        }
        Map<String, String> labels = new HashMap<>();
        LABEL.matcher(Objects.requireNonNullElse(line.group(2), ""))
                .results()
                .forEach(label ->
                        labels.put(
                                label.group(1), ESCAPE.matcher(label.group(2)).replaceAll("$1")));
        if (Double.isFinite(value)) {
            readings.computeIfAbsent(line.group(1), _ -> new ArrayList<>())
                    .add(new Reading(labels, value));
        }
    }

    List<Reading> all(String name) {
        return readings.getOrDefault(name, List.of());
    }

    boolean has(String name) {
        return readings.containsKey(name);
    }

    /** The sum of a metric's series; 0 if there is none. */
    double sum(String name) {
        return all(name).stream().mapToDouble(Reading::value).sum();
    }

    /** Counts the observations of a histogram that are in the buckets that end above a limit. */
    double countAbove(String name, double limit, Predicate<Reading> series) {
        List<Reading> buckets = all(name + "_bucket").stream().filter(series).toList();
        if (buckets.isEmpty()) {
            return 0;
        }
        return buckets.getLast().value()
                - buckets.subList(0, buckets.size() - 1).stream()
                        .filter(bucket -> Double.parseDouble(bucket.label("le")) <= limit)
                        .mapToDouble(Reading::value)
                        .max()
                        .orElse(0);
    }

    /**
     * Estimates a quantile of a histogram, as Prometheus does.
     *
     * @param share the quantile, such as 0.99
     * @param series chooses one series of the histogram
     * @param countMin with fewer observations, the result is 0
     */
    double quantile(String name, double share, int countMin, Predicate<Reading> series) {
        List<Reading> buckets = all(name + "_bucket").stream().filter(series).toList();
        if (buckets.isEmpty() || buckets.getLast().value() < countMin) {
            return 0;
        }
        // Buckets are cumulative. The last one, +Inf, has the number of all observations.
        double rank = share * buckets.getLast().value();
        double lowerBound = 0;
        double countBelow = 0;
        for (Reading bucket : buckets.subList(0, buckets.size() - 1)) {
            double bound = Double.parseDouble(bucket.label("le"));
            if (bucket.value() >= rank) {
                return lowerBound
                        + (bound - lowerBound)
                                * (rank - countBelow)
                                / (bucket.value() - countBelow);
            }
            lowerBound = bound;
            countBelow = bucket.value();
        }
        return lowerBound;
    }
}
