package dev.plinth.server.observability;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One metric in the sense of Prometheus: a name, a type, a help text, and a {@link Series} for each
 * combination of label values. The series are sorted by their label values. Thread-safe.
 */
final class MetricFamily {
    /** The type of metric, as named in the text formats. */
    enum Type {
        COUNTER,
        GAUGE,
        HISTOGRAM
    }

    /** A longer value of a label is cut. Callers with users' text cut it shorter themselves. */
    static final int LABEL_CHARS_MAX = 1024;

    private final String name;
    private final Type type;
    private final String help;
    private final List<String> labelNames;

    /** The indexes into {@link #labelNames}, sorted by name. */
    private final List<Integer> labelOrder;

    private final Supplier<Series> seriesFactory;

    /** Returns the series, if they are kept elsewhere; null if they are in {@link #series}. */
    private volatile @Nullable Supplier<Map<List<String>, Series>> externalSeries;

    private final Map<List<String>, Series> series = new ConcurrentSkipListMap<>(this::compare);

    MetricFamily(
            String name,
            Type type,
            String help,
            List<String> labelNames,
            Supplier<Series> seriesFactory) {
        this.name = name;
        this.type = type;
        this.help = help;
        this.labelNames = labelNames;
        // Most metrics have no labels, and each keyspace registers hundreds.
        this.labelOrder =
                labelNames.isEmpty()
                        ? List.of()
                        : IntStream.range(0, labelNames.size())
                                .boxed()
                                .sorted(Comparator.comparing(labelNames::get))
                                .toList();
        this.seriesFactory = seriesFactory;
    }

    private int compare(List<String> a, List<String> b) {
        for (int i = 0; i < labelOrder.size(); i++) {
            int label = labelOrder.get(i);
            int order = a.get(label).compareTo(b.get(label));
            if (order != 0) {
                return order;
            }
        }
        return 0;
    }

    /** Returns the series for these label values, and creates it if necessary. */
    Series series(String... labelValues) {
        return series.computeIfAbsent(key(labelValues), _ -> seriesFactory.get());
    }

    void put(Series newSeries, String... labelValues) {
        series.put(key(labelValues), newSeries);
    }

    private List<String> key(String... labelValues) {
        if (labelValues.length != labelNames.size()) {
            throw new IllegalArgumentException(
                    name + " has labels " + labelNames + ", not " + labelValues.length);
        }
        return withShortValues(List.of(labelValues));
    }

    private static List<String> withShortValues(List<String> labelValues) {
        for (int i = 0; i < labelValues.size(); i++) {
            if (labelValues.get(i).length() > LABEL_CHARS_MAX) {
                return labelValues.stream()
                        .map(value -> SafeText.cutName(value, LABEL_CHARS_MAX))
                        .toList();
            }
        }
        return labelValues;
    }

    void remove(String... labelValues) {
        series.remove(key(labelValues));
    }

    boolean hasTypeAndLabels(Type otherType, List<String> otherLabelNames) {
        return type == otherType && labelNames.equals(otherLabelNames);
    }

    String name() {
        return name;
    }

    Type type() {
        return type;
    }

    String help() {
        return help;
    }

    List<String> labelNames() {
        return labelNames;
    }

    /**
     * The indexes of the labels in the order of their output, which is by name as in etcd. Scripts
     * search the metrics as text, so the order matters.
     */
    List<Integer> labelOrder() {
        return labelOrder;
    }

    /** Returns all series, by their label values. */
    Map<List<String>, Series> series() {
        Supplier<Map<List<String>, Series>> source = externalSeries;
        if (source == null) {
            return series;
        }
        Map<List<String>, Series> sorted = new TreeMap<>(this::compare);
        source.get().forEach((labels, each) -> sorted.put(withShortValues(labels), each));
        return sorted;
    }

    /** From now on, the series come from {@code source} whenever someone reads them. */
    void readSeriesFrom(Supplier<Map<List<String>, Series>> source) {
        externalSeries = source;
    }
}
