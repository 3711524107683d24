package dev.plinth.server.observability;

/**
 * A metric with labels: one series for each combination of label values. Thread-safe. Code that
 * runs often should keep the result of {@link #with}.
 *
 * @param <S> counters, gauges or histograms
 */
public final class Labeled<S> {
    private final MetricFamily family;
    private final Class<S> kind;

    Labeled(MetricFamily family, Class<S> kind) {
        this.family = family;
        this.kind = kind;
    }

    /**
     * The series for these label values, in the order of the label names. Creates it if necessary.
     */
    public S with(String... labelValues) {
        return kind.cast(family.series(labelValues));
    }

    /** Removes the series for these label values, if there is one. */
    public void remove(String... labelValues) {
        family.remove(labelValues);
    }
}
