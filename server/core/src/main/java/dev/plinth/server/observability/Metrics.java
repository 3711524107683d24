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
 * The metrics of one member. Any thread.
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
    private final Map<String, Family> families = new ConcurrentSkipListMap<>();

    /** Guarded by itself. */
    private final List<Runnable> deferred = new ArrayList<>(0);

    /**
     * Runs a registration just before the metrics are next read. Nobody ever reads those of most
     * keyspaces.
     */
    public void beforeReading(Runnable registration) {
        synchronized (deferred) {
            deferred.add(registration);
        }
    }

    /** A number that only increases. */
    public Counter counter(String name, String help) {
        return counters(name, help).with();
    }

    /** A number that only increases, returned by a function. */
    public void counter(String name, String help, DoubleSupplier value) {
        family(name, Family.Type.COUNTER, help, List.of(), Counter::new).put(new Sampled(value));
    }

    /**
     * Registers a counter that newer versions of etcd have removed. It is exported only while
     * {@code exists} says that the member runs as a version that has it.
     */
    public void formerCounter(
            String name, String help, BooleanSupplier exists, DoubleSupplier value) {
        family(name, Family.Type.COUNTER, help, List.of(), Counter::new)
                .keptBy(() ->
                        exists.getAsBoolean() ? Map.of(List.of(), new Sampled(value)) : Map.of());
    }

    /** Numbers that only increase, with labels. */
    public Labeled<Counter> counters(String name, String help, String... labelNames) {
        return new Labeled<>(
                family(name, Family.Type.COUNTER, help, List.of(labelNames), Counter::new),
                Counter.class);
    }

    /** A number that can go up and down. */
    public Gauge gauge(String name, String help) {
        return gauges(name, help).with();
    }

    /** A number that can go up and down, returned by a function. */
    public void gauge(String name, String help, DoubleSupplier value) {
        family(name, Family.Type.GAUGE, help, List.of(), Gauge::new).put(new Sampled(value));
    }

    /** Numbers that can go up and down, with labels. */
    public Labeled<Gauge> gauges(String name, String help, String... labelNames) {
        return new Labeled<>(
                family(name, Family.Type.GAUGE, help, List.of(labelNames), Gauge::new),
                Gauge.class);
    }

    /** Numbers that can go up and down, with one label, returned by a function. */
    public void gauges(
            String name, String help, String labelName, Supplier<Map<String, Double>> values) {
        family(name, Family.Type.GAUGE, help, List.of(labelName), Gauge::new)
                .keptBy(() -> {
                    Map<List<String>, Series> series = new LinkedHashMap<>();
                    values.get()
                            .forEach((label, value) ->
                                    series.put(List.of(label), new Sampled(() -> value)));
                    return series;
                });
    }

    /**
     * Numbers that can go up and down, with several labels, returned by a function. The keys of its
     * map are the label values.
     */
    public void gauges(
            String name,
            String help,
            List<String> labelNames,
            Supplier<Map<List<String>, Double>> values) {
        family(name, Family.Type.GAUGE, help, labelNames, Gauge::new)
                .keptBy(() -> {
                    Map<List<String>, Series> series = new LinkedHashMap<>();
                    values.get()
                            .forEach((labels, value) ->
                                    series.put(labels, new Sampled(() -> value)));
                    return series;
                });
    }

    /** A gauge that is always 1 and whose label contains the information. */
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
                        Family.Type.HISTOGRAM,
                        help,
                        List.of(labelNames),
                        () -> new Histogram(buckets)),
                Histogram.class);
    }

    private Family family(
            String name,
            Family.Type type,
            String help,
            List<String> labelNames,
            Supplier<Series> maker) {
        Family family =
                families.computeIfAbsent(
                        name, _ -> new Family(name, type, help, labelNames, maker));
        if (!family.isSame(type, labelNames)) {
            throw new IllegalArgumentException(name + " is registered as another metric");
        }
        return family;
    }

    /** All metrics, sorted by name. */
    Collection<Family> families() {
        synchronized (deferred) {
            deferred.forEach(Runnable::run);
            deferred.clear();
        }
        return families.values();
    }
}
