package dev.plinth.proxy;

import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Metrics;

/**
 * The gRPC proxy's metrics, with etcd's names.
 *
 * @param hits serializable reads that the cache has answered
 * @param misses serializable reads whose response was not in the cache
 * @param cachedResponses the number of responses in the cache
 * @param coalescedWatches clients' watches that share one of the proxy's existing watches on the
 *     cluster
 * @param coalescedEvents responses that the cluster did not have to send because watches are shared
 */
record ProxyMetrics(
        Gauge hits,
        Gauge misses,
        Gauge cachedResponses,
        Gauge coalescedWatches,
        Counter coalescedEvents) {
    ProxyMetrics(Metrics metrics) {
        this(
                metrics.gauge("etcd_grpc_proxy_cache_hits_total", "Total number of cache hits"),
                metrics.gauge("etcd_grpc_proxy_cache_misses_total", "Total number of cache misses"),
                metrics.gauge(
                        "etcd_grpc_proxy_cache_keys_total", "Total number of keys/ranges cached"),
                metrics.gauge(
                        "etcd_grpc_proxy_watchers_coalescing_total",
                        "Total number of current watchers coalescing"),
                metrics.counter(
                        "etcd_grpc_proxy_events_coalescing_total",
                        "Total number of events coalescing"));
    }
}
