package dev.plinth.server.clients.budget;

import dev.plinth.server.observability.Metrics;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.ToDoubleFunction;

/** Metrics about the memory that requests and the store use. */
public final class MemoryMetrics {
    private final Metrics metrics;

    public MemoryMetrics(Metrics metrics) {
        this.metrics = metrics;
    }

    /**
     * Adds the metrics to the registry.
     *
     * @param droppedWrites how many forwarded writes from other members this member has dropped
     */
    public void register(MemoryBudget budget, StoreMemory storeMemory, LongSupplier droppedWrites) {
        metrics.gauge(
                "plinth_memory_budget_bytes",
                "Memory budget for all requests together; 0 means no limit.",
                budget::limitBytes);
        metrics.gauges(
                "plinth_memory_charged_bytes",
                "Memory charged to the budget for requests.",
                "use",
                () -> perUse(budget::chargedBytes));
        metrics.gauge(
                "plinth_memory_waiting_calls",
                "Calls that wait until others give memory of the budget back.",
                budget::waitingCalls);
        metrics.gauges(
                "plinth_memory_refusals",
                "Requests rejected, events delayed and forwarded writes dropped at a limit.",
                "use",
                () -> {
                    Map<String, Double> refusals = perUse(budget::refusals);
                    refusals.putAll(perPart(storeMemory, StoreMemory.Part::refusals));
                    refusals.put("forwarded", (double) droppedWrites.getAsLong());
                    return refusals;
                });
        metrics.gauges(
                "plinth_memory_stored_bytes",
                "Memory that the key index and the leases take.",
                "use",
                () -> perPart(storeMemory, StoreMemory.Part::usedBytes));
        metrics.gauges(
                "plinth_memory_stored_limit_bytes",
                "Size of the key index or the leases at which writes are refused; 0 means no limit.",
                "use",
                () -> perPart(storeMemory, StoreMemory.Part::limitBytes));
    }

    private static Map<String, Double> perPart(
            StoreMemory storeMemory, ToDoubleFunction<StoreMemory.Part> value) {
        Map<String, Double> values = new LinkedHashMap<>();
        storeMemory.parts().forEach(part -> values.put(part.label(), value.applyAsDouble(part)));
        return values;
    }

    private static Map<String, Double> perUse(ToDoubleFunction<MemoryBudget.Use> value) {
        Map<String, Double> values = new LinkedHashMap<>();
        for (MemoryBudget.Use use : MemoryBudget.Use.values()) {
            values.put(use.label(), value.applyAsDouble(use));
        }
        return values;
    }
}
