package dev.plinth.jmh.pagestore;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;

/** Collects the results of {@link StoreComparison}, and formats them as Markdown for the manual. */
final class ComparisonTable {
    /** The figures of one case by store: records per second, or bytes. */
    private record Row(String name, boolean isSize, Map<String, Double> figures) {
        double figureOf(String store) {
            return Objects.requireNonNull(figures.get(store));
        }

        /** Compares Plinth with a store. The ratio is above 1 if Plinth is faster or smaller. */
        double ratioTo(String store) {
            double ratio = figureOf(Stores.PLINTH) / figureOf(store);
            return isSize ? 1 / ratio : ratio;
        }
    }

    private final Map<String, String> descriptions = new LinkedHashMap<>();
    private final List<Row> rows = new ArrayList<>();

    ComparisonTable(List<StoreProcess> stores) {
        stores.forEach(store -> descriptions.put(store.name(), store.description()));
    }

    void addRates(String name, Map<String, Double> recordsPerSecond) {
        rows.add(new Row(name, /* isSize= */ false, recordsPerSecond));
    }

    void addSizes(String name, Map<String, Double> bytes) {
        rows.add(new Row(name + ", MB", /* isSize= */ true, bytes));
    }

    String markdown() {
        List<String> stores = List.copyOf(descriptions.keySet());
        boolean hasRatio = stores.contains(Stores.PLINTH) && stores.contains(Stores.LMDB);
        StringBuilder text = new StringBuilder("| thousands of records per second | ");
        text.append(String.join(" | ", stores)).append(hasRatio ? " | ratio to LMDB |\n" : " |\n");
        text.append("|---".repeat(stores.size() + (hasRatio ? 2 : 1))).append("|\n");
        for (Row row : rows) {
            text.append("| ").append(row.name);
            for (String store : stores) {
                text.append(" | ")
                        .append(formatNumber(row.figureOf(store) / (row.isSize ? 1e6 : 1e3)));
            }
            text.append(hasRatio ? " | " + formatNumber(row.ratioTo(Stores.LMDB)) : "")
                    .append(" |\n");
        }
        if (stores.contains(Stores.PLINTH)) {
            text.append(losses(stores));
        }
        text.append("\nThe stores are:\n\n");
        descriptions.forEach((name, what) -> text.append("- **" + name + ":** " + what + ".\n"));
        return text.toString();
    }

    /** Lists the cases in which another store is better than Plinth; empty if there are none. */
    private String losses(List<String> stores) {
        StringBuilder list = new StringBuilder();
        for (Row row : rows) {
            List<String> ahead =
                    stores.stream()
                            .filter(store -> row.ratioTo(store) < 1)
                            .map(store -> store + " (" + formatNumber(row.ratioTo(store)) + ")")
                            .toList();
            if (!ahead.isEmpty()) {
                list.append("- " + row.name + ": " + String.join(", ", ahead) + "\n");
            }
        }
        return list.isEmpty() ? "" : "\nPlinth loses these cases, with these ratios:\n\n" + list;
    }

    private static String formatNumber(double value) {
        return String.format(
                Locale.ROOT, value >= 100 ? "%,.0f" : value >= 10 ? "%.1f" : "%.2f", value);
    }
}
