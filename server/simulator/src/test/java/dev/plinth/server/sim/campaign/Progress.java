package dev.plinth.server.sim.campaign;

import java.io.IOException;
import java.io.Reader;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Properties;
import java.util.stream.Collectors;

/** What a campaign has done and what is left, as its state file holds it. Not thread-safe. */
final class Progress {
    private static final double HOUR_NANOS = 3.6e12;

    final List<Tally> tallies;
    long elapsedNanos;
    long nanosMax = Long.MAX_VALUE;

    Progress(List<Tally> tallies) {
        this.tallies = tallies;
    }

    /** The simulator that is furthest behind its share, or nothing if the campaign is over. */
    Optional<Tally> next() {
        return tallies.stream()
                .filter(tally -> elapsedNanos < nanosMax && tally.hasMore())
                .min(Comparator.comparingDouble(Tally::usedShare));
    }

    int failures() {
        return tallies.stream().mapToInt(tally -> tally.failures.size()).sum();
    }

    /** One line with the time, and the numbers of seeds and failures. */
    String line() {
        return "%s%s: %s; %d failed"
                .formatted(
                        clock(elapsedNanos),
                        nanosMax == Long.MAX_VALUE ? "" : " of " + clock(nanosMax),
                        tallies.stream()
                                .map(tally -> tally.simulator.name() + " " + tally.ended())
                                .collect(Collectors.joining(", ")),
                        failures());
    }

    static String clock(long nanos) {
        Duration time = Duration.ofNanos(nanos);
        return "%d:%02d:%02d".formatted(time.toHours(), time.toMinutesPart(), time.toSecondsPart());
    }

    /** A table of the simulators, followed by each failure with the command that replays it. */
    List<String> report() {
        List<String> lines = new ArrayList<>();
        lines.add("simulator             seeds   failed  simulated hours  CPU seconds a seed");
        for (Tally tally : tallies) {
            lines.add(
                    String.format(
                            Locale.ROOT,
                            "%-17s %9d %8d %16.2f %19.3f",
                            tally.simulator.name(),
                            tally.ended(),
                            tally.failures.size(),
                            tally.simulatedNanos() / HOUR_NANOS,
                            tally.cpuNanosPerSeed() / 1e9));
        }
        for (Tally tally : tallies) {
            tally.failures.keySet().forEach(seed -> lines.add(failure(tally, seed)));
            if (tally.failures.size() >= Tally.FAILURES_MAX) {
                lines.add(tally.simulator.name() + " failed so often that it got no more seeds");
            }
        }
        return lines;
    }

    static String failure(Tally tally, long seed) {
        String name = tally.simulator.name();
        return "FAILED %s %d: %s\n    .ci/campaign replay %s %d"
                .formatted(name, seed, tally.failures.get(seed), name, seed);
    }

    /** Replaces the file in one step, so that a kill leaves either the old or the new state. */
    void save(Path file) throws IOException {
        Properties state = new Properties();
        state.setProperty("elapsedNanos", Long.toString(elapsedNanos));
        state.setProperty("nanosMax", Long.toString(nanosMax));
        state.setProperty(
                "simulators",
                tallies.stream()
                        .map(tally -> tally.simulator.name())
                        .collect(Collectors.joining(",")));
        tallies.forEach(tally -> tally.writeTo(state));
        Path draft = Path.of(file + ".new");
        try (Writer out = Files.newBufferedWriter(draft)) {
            state.store(out, "The state of .ci/campaign");
        }
        Files.move(draft, file, StandardCopyOption.ATOMIC_MOVE);
    }

    /**
     * @throws IllegalArgumentException if the file is not the state of a campaign
     */
    static Progress load(Path file, List<Simulator> known) throws IOException {
        Properties state = new Properties();
        try (Reader in = Files.newBufferedReader(file)) {
            state.load(in);
            Progress progress =
                    new Progress(
                            Options.named(state.getProperty("simulators", ""), known).stream()
                                    .map(simulator -> Tally.read(simulator, state))
                                    .toList());
            progress.elapsedNanos = Tally.number(state, "elapsedNanos");
            progress.nanosMax = Tally.number(state, "nanosMax");
            return progress;
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(file + ": " + e.getMessage(), e);
        }
    }
}
