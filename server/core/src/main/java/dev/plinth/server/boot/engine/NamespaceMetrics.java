package dev.plinth.server.boot.engine;

import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.mvcc.quota.NamespaceUsage;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.observability.SafeText;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/** Registers the metrics for the usage of each namespace, which is a key prefix with a quota. */
final class NamespaceMetrics {
    private final Metrics metrics;

    NamespaceMetrics(Metrics metrics) {
        this.metrics = metrics;
    }

    void register(NamespaceQuotas quotas) {
        metrics.gauges(
                "plinth_namespace_used_bytes",
                "Bytes of live keys and values below a prefix that has a quota.",
                "prefix",
                () -> perPrefix(quotas, NamespaceUsage::bytes));
        metrics.gauges(
                "plinth_namespace_quota_bytes",
                "Quota for the bytes below a prefix; -1 means no limit.",
                "prefix",
                () -> perPrefix(quotas, usage -> usage.limits().bytesMax()));
        metrics.gauges(
                "plinth_namespace_used_keys",
                "Live keys below a prefix that has a quota.",
                "prefix",
                () -> perPrefix(quotas, NamespaceUsage::keys));
        metrics.gauges(
                "plinth_namespace_quota_keys",
                "Quota for the keys below a prefix; -1 means no limit.",
                "prefix",
                () -> perPrefix(quotas, usage -> usage.limits().keysMax()));
        metrics.counter(
                "plinth_namespace_quota_refusals_total",
                "Writes that this member rejected because of a prefix's quota.",
                quotas::refusals);
    }

    private static Map<String, Double> perPrefix(
            NamespaceQuotas quotas, ToDoubleFunction<NamespaceUsage> value) {
        Map<String, Double> values = new LinkedHashMap<>();
        for (NamespaceUsage usage : quotas.usages()) {
            values.put(SafeText.of(usage.prefix()), value.applyAsDouble(usage));
        }
        return values;
    }
}
