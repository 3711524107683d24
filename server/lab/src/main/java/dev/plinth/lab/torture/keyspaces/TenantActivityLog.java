package dev.plinth.lab.torture.keyspaces;

import dev.plinth.lab.torture.history.Violations;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Writes down what the {@link Tenant}s of a torture round do with their keyspaces and what they
 * see, in a file beside the members' logs. It also counts the outcomes of their changes, and
 * reports their violations. Thread-safe.
 */
final class TenantActivityLog {
    private final Path file;
    private final Violations violations;
    private final LongSupplier roundNanos;
    private final Map<String, Integer> counts = new TreeMap<>();

    TenantActivityLog(Path folder, Violations violations, LongSupplier roundNanos) {
        this.file = folder.resolve("keyspaces.log");
        this.violations = violations;
        this.roundNanos = roundNanos;
    }

    /**
     * Appends a line. It begins with the seconds since the start of the round, as in the report,
     * and with the time of day, as in the members' logs.
     */
    synchronized void note(String text) {
        String line =
                String.format(
                        Locale.ROOT,
                        "%8.3f s %s %s%n",
                        roundNanos.getAsLong() / 1e9,
                        Instant.now(),
                        text);
        try {
            Files.writeString(file, line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    synchronized void countOutcome(String what) {
        counts.merge(what, 1, Integer::sum);
    }

    /** Reports a violation, and notes it in the file. */
    void reportViolation(String guarantee, String text) {
        note("VIOLATION of \"%s\": %s".formatted(guarantee, text));
        violations.addAt(roundNanos.getAsLong(), guarantee, text + "; see " + file.getFileName());
    }

    /** Returns the counts as a line for the report. */
    synchronized String summary() {
        return counts.entrySet().stream()
                .map(each -> each.getValue() + " " + each.getKey())
                .collect(Collectors.joining(", "));
    }
}
