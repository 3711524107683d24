package dev.plinth.server.observability;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BooleanSupplier;
import java.util.function.DoubleSupplier;
import java.util.function.Supplier;

/**
 * The registry of one store's metrics. Thread-safe.
 *
 * <p>Each part of the server registers its metrics once, at creation. Values that it already has
 * are registered as functions, which are called when someone reads the metrics. Events use a {@link
 * Counter}, {@link Gauge} or {@link Histogram}. Registering a name again returns the same metric,
 * so two parts can update it together. Registering it with another type is a bug.
 *
 * <p>If etcd has a metric, we use the same name, labels and buckets. The names of our own metrics
 * start with {@code plinth_}.
 */
public final class Metrics {
    private final Map<String, MetricFamily> families = new ConcurrentSkipListMap<>();

    /**
     * The registrations from {@link #registerLazily} that have not run yet. Guarded by the list's
     * own lock.
     */
    private final List<Runnable> deferred = new ArrayList<>(0);

    /**
     * Runs a registration just before the metrics are next read. That saves work, because the
     * metrics of most keyspaces are never read.
     */
    public void registerLazily(Runnable registration) {
        synchronized (deferred) {
            deferred.add(registration);
        }
    }

    /** Registers a counter, which is a number that only increases. */
    public Counter counter(String name, String help) {
        return counters(name, help).with();
    }

    /** Registers a counter whose value a function returns. */
    public void counter(String name, String help, DoubleSupplier value) {
        family(name, MetricFamily.Type.COUNTER, help, List.of(), Counter::new)
                .put(new Sampled(value));
    }

    /**
     * Registers a counter that newer versions of etcd have removed. {@code isExported} says whether
     * the member currently runs as a version that still has it.
     */
    public void legacyCounter(
            String name, String help, BooleanSupplier isExported, DoubleSupplier value) {
        family(name, MetricFamily.Type.COUNTER, help, List.of(), Counter::new)
                .readSeriesFrom(() ->
                        isExported.getAsBoolean()
                                ? Map.of(List.of(), new Sampled(value))
                                : Map.of());
    }

    /** Registers a counter with labels. */
    public Labeled<Counter> counters(String name, String help, String... labelNames) {
        return new Labeled<>(
                family(name, MetricFamily.Type.COUNTER, help, List.of(labelNames), Counter::new),
                Counter.class);
    }

    /** Registers a gauge, which is a number that can go up and down. */
    public Gauge gauge(String name, String help) {
        return gauges(name, help).with();
    }

    /** Registers a gauge whose value a function returns. */
    public void gauge(String name, String help, DoubleSupplier value) {
        family(name, MetricFamily.Type.GAUGE, help, List.of(), Gauge::new).put(new Sampled(value));
    }

    /** Registers a gauge with labels. */
    public Labeled<Gauge> gauges(String name, String help, String... labelNames) {
        return new Labeled<>(
                family(name, MetricFamily.Type.GAUGE, help, List.of(labelNames), Gauge::new),
                Gauge.class);
    }

    /** Registers a gauge with one label. The function returns the gauge's values by label value. */
    public void gauges(
            String name, String help, String labelName, Supplier<Map<String, Double>> values) {
        family(name, MetricFamily.Type.GAUGE, help, List.of(labelName), Gauge::new)
                .readSeriesFrom(() -> {
                    Map<List<String>, Series> series = new LinkedHashMap<>();
                    values.get()
                            .forEach((label, value) ->
                                    series.put(List.of(label), new Sampled(() -> value)));
                    return series;
                });
    }

    /**
     * Registers a gauge with several labels. The function returns the gauge's values by their lists
     * of label values.
     */
    public void gauges(
            String name,
            String help,
            List<String> labelNames,
            Supplier<Map<List<String>, Double>> values) {
        family(name, MetricFamily.Type.GAUGE, help, labelNames, Gauge::new)
                .readSeriesFrom(() -> {
                    Map<List<String>, Series> series = new LinkedHashMap<>();
                    values.get()
                            .forEach((labels, value) ->
                                    series.put(labels, new Sampled(() -> value)));
                    return series;
                });
    }

    /** Registers a gauge that is always 1 and whose label contains the information. */
    public void info(String name, String help, String labelName, String labelValue) {
        gauges(name, help, labelName).with(labelValue).set(1);
    }

    public Histogram histogram(String name, String help, Buckets buckets) {
        return histograms(name, help, buckets).with();
    }

    public Labeled<Histogram> histograms(
            String name, String help, Buckets buckets, String... labelNames) {
        return new Labeled<>(
                family(
                        name,
                        MetricFamily.Type.HISTOGRAM,
                        help,
                        List.of(labelNames),
                        () -> new Histogram(buckets)),
                Histogram.class);
    }

    private MetricFamily family(
            String name,
            MetricFamily.Type type,
            String help,
            List<String> labelNames,
            Supplier<Series> seriesFactory) {
        MetricFamily family =
                families.computeIfAbsent(
                        name, _ -> new MetricFamily(name, type, help, labelNames, seriesFactory));
        if (!family.hasTypeAndLabels(type, labelNames)) {
            throw new IllegalArgumentException(name + " is registered as another metric");
        }
        return family;
    }

    /** All metrics, sorted by name. */
    Collection<MetricFamily> families() {
        synchronized (deferred) {
            deferred.forEach(Runnable::run);
            deferred.clear();
        }
        return families.values();
    }
}
