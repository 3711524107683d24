package dev.plinth.server.clients.status;

import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Labeled;
import dev.plinth.server.observability.Metrics;
import java.util.List;

/**
 * Counts the results of health checks, and the requests for metrics, under etcd's names and help
 * texts. Thread-safe.
 */
final class HealthMetrics {
    private final Counter successes;
    private final Counter failures;
    private final Labeled<Gauge> lastCheckResults;
    private final Labeled<Counter> checkCounts;
    private final Labeled<Counter> scrapes;

    HealthMetrics(Metrics metrics) {
        successes =
                metrics.counter(
                        "etcd_server_health_success",
                        "The total number of successful health checks");
        failures =
                metrics.counter(
                        "etcd_server_health_failures", "The total number of failed health checks");
        lastCheckResults =
                metrics.gauges(
                        "etcd_server_healthcheck",
                        "The result of each kind of healthcheck.",
                        "type",
                        "name");
        checkCounts =
                metrics.counters(
                        "etcd_server_healthchecks_total",
                        "The total number of each kind of healthcheck.",
                        "type",
                        "name",
                        "status");
        scrapes =
                metrics.counters(
                        "promhttp_metric_handler_requests_total",
                        "Total number of scrapes by HTTP status code.",
                        "code");
        // etcd's metrics contain each code from the start.
        for (String code : List.of("200", "500", "503")) {
            var _ = scrapes.with(code);
        }
        // This gauge is always 1: it is read during a scrape, and scrapes are assumed not to
        // overlap.
        metrics.gauge(
                "promhttp_metric_handler_requests_in_flight",
                "Current number of scrapes being served.",
                () -> 1);
    }

    /** Counts a request for {@code /health} that found the member healthy. */
    void countHealthy() {
        successes.increment();
    }

    /** Counts a request for {@code /health} that found a problem. */
    void countUnhealthy() {
        failures.increment();
    }

    /** Records the result of one check of {@code /livez} or {@code /readyz}. */
    void recordCheck(String type, String name, boolean isSuccess) {
        lastCheckResults.with(type, name).set(isSuccess ? 1 : 0);
        checkCounts.with(type, name, isSuccess ? "success" : "error").increment();
    }

    void countScrape() {
        scrapes.with("200").increment();
    }
}
