package dev.plinth.server.metrics;

import dev.plinth.server.call.MemoryBudget;
import dev.plinth.server.observe.Metrics;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/** Metrics about the memory that requests use. */
public final class MemoryMetrics {
    private final Metrics metrics;

    public MemoryMetrics(Metrics metrics) {
        this.metrics = metrics;
    }

    public void register(MemoryBudget budget) {
        metrics.gauge(
                "plinth_memory_budget_bytes",
                "Memory budget for all requests together; 0 means no limit.",
                budget::limitBytes);
        metrics.gauges(
                "plinth_memory_charged_bytes",
                "Memory charged to the budget for requests.",
                "use",
                () -> perUse(budget::chargedBytes));
        metrics.gauges(
                "plinth_memory_refusals",
                "Requests rejected and events delayed because the memory budget was used up.",
                "use",
                () -> perUse(budget::refusals));
    }

    private static Map<String, Double> perUse(ToDoubleFunction<MemoryBudget.Use> value) {
        Map<String, Double> values = new LinkedHashMap<>();
        for (MemoryBudget.Use use : MemoryBudget.Use.values()) {
            values.put(use.label(), value.applyAsDouble(use));
        }
        return values;
    }
}
