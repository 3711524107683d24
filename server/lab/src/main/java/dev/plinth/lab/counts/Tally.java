package dev.plinth.lab.counts;

import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * A count of copies, objects or context switches, broken down by the sites that caused it. A site
 * is the name of a method or of a thread.
 */
public record Tally(Map<String, Double> bySite) {
    /** Nothing counted. */
    public static final Tally NONE = new Tally(Map.of());

    /** The text leaves out smaller counts, which it would print as 0.00. */
    private static final double PRINTED_COUNT_MIN = 0.005;

    public double total() {
        return bySite.values().stream().mapToDouble(Double::doubleValue).sum();
    }

    public Tally plus(Tally other) {
        Map<String, Double> sum = new HashMap<>(bySite);
        other.bySite.forEach((site, count) -> sum.merge(site, count, Double::sum));
        return new Tally(sum);
    }

    public Tally times(double factor) {
        Map<String, Double> product = new HashMap<>(bySite);
        product.replaceAll((_, count) -> count * factor);
        return new Tally(product);
    }

    /** One line per site, the largest first. */
    public String text() {
        return bySite.entrySet().stream()
                .filter(site -> Math.abs(site.getValue()) >= PRINTED_COUNT_MIN)
                .sorted(
                        Map.Entry.<String, Double>comparingByValue()
                                .reversed()
                                .thenComparing(Map.Entry.comparingByKey()))
                .map(site ->
                        String.format(Locale.ROOT, "%8.2f  %s\n", site.getValue(), site.getKey()))
                .collect(Collectors.joining());
    }
}
