package dev.plinth.server.observability;

import java.math.BigDecimal;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The text formats of the metrics. Stateless and thread-safe.
 *
 * <p>Both formats use the same names, because dashboards and alerts rely on etcd's. OpenMetrics
 * requires that the names of counters end in {@code _total}, so other counters have the type {@code
 * unknown} there.
 */
public enum ExpositionFormat {
    /** Prometheus' text format 0.0.4. */
    PROMETHEUS("text/plain; version=0.0.4; charset=utf-8; escaping=underscores"),
    /** OpenMetrics 1.0.0. */
    OPEN_METRICS(
            "application/openmetrics-text; version=1.0.0; charset=utf-8; escaping=underscores");

    private static final String TOTAL = "_total";

    /** The exponents for which Go's 'g' format writes a number without an exponent. */
    private static final int PLAIN_EXPONENT_MIN = -4;

    private static final int PLAIN_EXPONENT_MAX = 5;

    private final String contentType;

    ExpositionFormat(String contentType) {
        this.contentType = contentType;
    }

    /**
     * Chooses the format by the values of the URL parameter {@code format}. The {@code Accept}
     * header is ignored, because Prometheus always prefers OpenMetrics, which etcd does not offer.
     * OpenMetrics writes a histogram's bound as {@code le="1.0"}, so rules written for etcd's
     * {@code le="1"} would no longer match.
     */
    public static ExpositionFormat fromQueryParameter(List<String> values) {
        return values.contains("openmetrics") ? OPEN_METRICS : PROMETHEUS;
    }

    public String contentType() {
        return contentType;
    }

    /** Formats all metrics with their current values. */
    public String write(Metrics metrics) {
        StringBuilder out = new StringBuilder(1 << 16);
        for (MetricFamily family : metrics.families()) {
            if (!family.series().isEmpty()) {
                appendHeader(out, family);
                family.series()
                        .forEach((values, series) -> appendSeries(out, family, values, series));
            }
        }
        if (this == OPEN_METRICS) {
            out.append("# EOF\n");
        }
        return out.toString();
    }

    private void appendHeader(StringBuilder out, MetricFamily family) {
        String name = family.name();
        String type = family.type().name().toLowerCase(Locale.ROOT);
        if (this == OPEN_METRICS && family.type() == MetricFamily.Type.COUNTER) {
            if (name.endsWith(TOTAL)) {
                name = name.substring(0, name.length() - TOTAL.length());
            } else {
                type = "unknown";
            }
        }
        out.append("# HELP ").append(name).append(' ');
        escape(out, family.help(), /* escapesQuotes= */ this == OPEN_METRICS);
        out.append("\n# TYPE ").append(name).append(' ').append(type).append('\n');
    }

    private void appendSeries(
            StringBuilder out, MetricFamily family, List<String> labelValues, Series series) {
        switch (series) {
            case Counter counter ->
                    appendSample(
                            out,
                            family,
                            /* suffix= */ "",
                            labelValues,
                            /* bound= */ null,
                            formatNumber((double) counter.value()));
            case Gauge gauge ->
                    appendSample(
                            out,
                            family,
                            /* suffix= */ "",
                            labelValues,
                            /* bound= */ null,
                            formatNumber((double) gauge.value()));
            case Sampled sampled ->
                    appendSample(
                            out,
                            family,
                            /* suffix= */ "",
                            labelValues,
                            /* bound= */ null,
                            formatNumber(sampled.value().getAsDouble()));
            case Histogram histogram -> appendHistogram(out, family, labelValues, histogram);
        }
    }

    private void appendHistogram(
            StringBuilder out, MetricFamily family, List<String> labelValues, Histogram histogram) {
        Buckets buckets = histogram.buckets();
        // Each line counts the values of its bucket and of all smaller ones.
        long cumulativeCount = 0;
        for (int i = 0; i <= buckets.count(); i++) {
            cumulativeCount += histogram.count(i);
            String bound = i < buckets.count() ? formatNumber(buckets.bound(i)) : "+Inf";
            appendSample(
                    out, family, "_bucket", labelValues, bound, Long.toString(cumulativeCount));
        }
        appendSample(
                out, family, "_sum", labelValues, /* bound= */ null, formatNumber(histogram.sum()));
        appendSample(
                out,
                family,
                "_count",
                labelValues,
                /* bound= */ null,
                Long.toString(cumulativeCount));
    }

    private static void appendSample(
            StringBuilder out,
            MetricFamily family,
            String suffix,
            List<String> labelValues,
            @Nullable String bound,
            String number) {
        out.append(family.name()).append(suffix);
        char separator = '{';
        for (int i : family.labelOrder()) {
            appendLabel(out, separator, family.labelNames().get(i), labelValues.get(i));
            separator = ',';
        }
        if (bound != null) {
            appendLabel(out, separator, "le", bound);
            separator = ',';
        }
        if (separator == ',') {
            out.append('}');
        }
        out.append(' ').append(number).append('\n');
    }

    private static void appendLabel(StringBuilder out, char separator, String name, String value) {
        out.append(separator).append(name).append("=\"");
        escape(out, value, /* escapesQuotes= */ true);
        out.append('"');
    }

    private static void escape(StringBuilder out, String text, boolean escapesQuotes) {
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            switch (c) {
                case '\\' -> out.append("\\\\");
                case '\n' -> out.append("\\n");
                case '"' -> out.append(escapesQuotes ? "\\\"" : "\"");
                default -> out.append(c);
            }
        }
    }

    private String formatNumber(double value) {
        if (Double.isNaN(value)) {
            return "NaN";
        }
        if (Double.isInfinite(value)) {
            return value > 0 ? "+Inf" : "-Inf";
        }
        String text = formatShortest(value, PLAIN_EXPONENT_MAX);
        boolean isWhole = text.indexOf('.') < 0 && text.indexOf('e') < 0;
        return this == OPEN_METRICS && isWhole ? text + ".0" : text;
    }

    /**
     * Formats a number with as few digits as possible, and with an exponent where Go's 'g' format
     * uses one.
     *
     * @param plainExponentMax the largest decimal exponent at which a number is still written
     *     without an exponent
     */
    public static String formatShortest(double value, int plainExponentMax) {
        if (value == 0) {
            return "0";
        }
        BigDecimal digits = new BigDecimal(Double.toString(value)).stripTrailingZeros();
        int exponent = digits.precision() - digits.scale() - 1;
        if (exponent >= PLAIN_EXPONENT_MIN && exponent <= plainExponentMax) {
            return digits.toPlainString();
        }
        String mantissa = digits.unscaledValue().abs().toString();
        StringBuilder out = new StringBuilder(value < 0 ? "-" : "").append(mantissa.charAt(0));
        if (mantissa.length() > 1) {
            out.append('.').append(mantissa, 1, mantissa.length());
        }
        return out.append(exponent < 0 ? "e-" : "e+")
                .append(Math.abs(exponent) < 10 ? "0" : "")
                .append(Math.abs(exponent))
                .toString();
    }
}
