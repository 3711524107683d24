package dev.plinth.server.sim.campaign;

import java.util.Arrays;
import java.util.Properties;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Which seeds of one simulator a campaign has run, and their results. Not thread-safe. */
final class Tally {
    /** A simulator that has failed this often gets no more seeds. */
    static final int FAILURES_MAX = 200;

    final Simulator simulator;

    /** The first line of each failure's message, by seed. */
    final SortedMap<Long, String> failures = new TreeMap<>();

    /** Seeds that run before the new ones: listed ones, and those that a stop has cut short. */
    private final TreeSet<Long> waiting = new TreeSet<>();

    private final TreeSet<Long> running = new TreeSet<>();
    private final long first;
    private long next;
    private long newSeedsMax = Long.MAX_VALUE;
    private long ended;
    private long simulatedNanos;
    private long cpuNanos;

    Tally(Simulator simulator, long first) {
        this.simulator = simulator;
        this.first = first;
        this.next = first;
    }

    void limitTo(long newSeeds) {
        newSeedsMax = newSeeds;
    }

    /** Adds a seed, which does not count towards the limit. */
    void add(long seed) {
        if (seed < next || seed - first >= newSeedsMax) {
            waiting.add(seed);
        }
    }

    boolean hasMore() {
        return failures.size() < FAILURES_MAX && (!waiting.isEmpty() || next - first < newSeedsMax);
    }

    long take() {
        long seed = waiting.isEmpty() ? next++ : waiting.removeFirst();
        running.add(seed);
        return seed;
    }

    void end(long seed, long simulatedNanos, long cpuNanos) {
        running.remove(seed);
        ended++;
        this.simulatedNanos += simulatedNanos;
        this.cpuNanos += cpuNanos;
    }

    /** The CPU time that it has had for each unit of weight. A running seed counts as average. */
    double usedShare() {
        return (cpuNanos + running.size() * (1 + cpuNanosPerSeed())) / simulator.weight();
    }

    long ended() {
        return ended;
    }

    long simulatedNanos() {
        return simulatedNanos;
    }

    double cpuNanosPerSeed() {
        return (double) cpuNanos / Math.max(1, ended);
    }

    void writeTo(Properties state) {
        String prefix = simulator.name() + ".";
        state.setProperty(prefix + "first", Long.toString(first));
        state.setProperty(prefix + "next", Long.toString(next));
        state.setProperty(prefix + "newSeedsMax", Long.toString(newSeedsMax));
        state.setProperty(prefix + "ended", Long.toString(ended));
        state.setProperty(prefix + "simulatedNanos", Long.toString(simulatedNanos));
        state.setProperty(prefix + "cpuNanos", Long.toString(cpuNanos));
        state.setProperty(
                prefix + "unfinished",
                Stream.concat(running.stream(), waiting.stream())
                        .map(String::valueOf)
                        .collect(Collectors.joining(" ")));
        failures.forEach((seed, message) -> state.setProperty(prefix + "failed." + seed, message));
    }

    /**
     * Reads what {@link #writeTo} has written.
     *
     * @throws IllegalArgumentException if a key is missing or has a wrong value
     */
    static Tally read(Simulator simulator, Properties state) {
        String prefix = simulator.name() + ".";
        Tally tally = new Tally(simulator, number(state, prefix + "first"));
        tally.next = number(state, prefix + "next");
        tally.newSeedsMax = number(state, prefix + "newSeedsMax");
        tally.ended = number(state, prefix + "ended");
        tally.simulatedNanos = number(state, prefix + "simulatedNanos");
        tally.cpuNanos = number(state, prefix + "cpuNanos");
        Arrays.stream(state.getProperty(prefix + "unfinished", "").split(" "))
                .filter(seed -> !seed.isEmpty())
                .forEach(seed -> tally.waiting.add(Options.number(prefix + "unfinished", seed)));
        String failed = prefix + "failed.";
        for (String key : state.stringPropertyNames()) {
            if (key.startsWith(failed)) {
                tally.failures.put(
                        Options.number(key, key.substring(failed.length())),
                        state.getProperty(key));
            }
        }
        return tally;
    }

    static long number(Properties state, String key) {
        return Options.number(key, state.getProperty(key, ""));
    }
}
