package dev.plinth.server.observability;

import dev.plinth.server.config.FeatureGates;
import dev.plinth.server.config.ServerConfig;
import java.util.List;

/**
 * Metrics that never change: the version, the features, and the metrics of etcd's V2 store and
 * proxy. Plinth has neither of these two. Their metrics are always zero and only exist so that
 * dashboards find them.
 */
public final class FixedMetrics {
    private FixedMetrics() {}

    public static void register(Metrics metrics, ServerConfig config) {
        metrics.info(
                "etcd_server_go_version",
                "Which Go version server is running with. 1 for 'server_go_version' label with"
                        + " current version.",
                "server_go_version",
                "java" + Runtime.version().feature());
        Labeled<Gauge> features =
                metrics.gauges(
                        "etcd_server_feature_enabled",
                        "Whether or not a feature is enabled. 1 is enabled, 0 is not.",
                        "name",
                        "stage");
        for (FeatureGates.Gate gate : FeatureGates.Gate.values()) {
            features.with(gate.label, gate.stage.name()).set(config.gates().isOn(gate) ? 1 : 0);
        }
        for (String name :
                List.of(
                        "etcd_grpc_proxy_cache_hits_total",
                        "etcd_grpc_proxy_cache_misses_total",
                        "etcd_grpc_proxy_cache_keys_total",
                        "etcd_grpc_proxy_watchers_coalescing_total",
                        "etcd_debugging_store_watchers")) {
            metrics.gauge(name, "Always 0: a member has no such part.", () -> 0);
        }
        for (String name :
                List.of(
                        "etcd_grpc_proxy_events_coalescing_total",
                        "etcd_debugging_store_expires_total",
                        "etcd_debugging_store_watch_requests_total")) {
            metrics.counter(name, "Always 0: a member has no such part.", () -> 0);
        }
        registerV2StoreCounters(metrics);
    }

    private static void registerV2StoreCounters(Metrics metrics) {
        for (String name : List.of("reads", "writes")) {
            for (String suffix : List.of("_total", "_failed_total")) {
                Labeled<Counter> actions =
                        metrics.counters(
                                "etcd_debugging_store_" + name + suffix,
                                "Always 0: there is no V2 store.",
                                "action");
                // A labelled counter is only exported once it has a series, so create one.
                var _ = actions.with(name.equals("reads") ? "getRecursive" : "set");
            }
        }
    }
}
