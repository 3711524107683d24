package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.MILLI;
import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The time, the machines and the backup targets of one run. */
final class World {
    static final long MINUTE = 60 * SECOND;
    static final long HOUR = 60 * MINUTE;

    private static final long POLL_NANOS = 20 * MILLI;

    final Timeline time;
    final Tools tools;
    final BackupLedger ledger = new BackupLedger(this);

    /** For the operator's choices. Each process has its own. */
    final RandomGenerator random;

    private final long seed;
    private final @Nullable Consumer<String> trace;
    private final List<Machine> machines = new ArrayList<>();
    private final SortedMap<String, Integer> counts = new TreeMap<>();
    private int numbers;
    private long skippedNanos;
    private boolean hasSlipped;

    World(long seed, Tools tools, @Nullable Consumer<String> trace) {
        this.seed = seed;
        this.tools = tools;
        this.trace = trace;
        time = new Timeline(trace);
        random = newRandom();
    }

    /** A number that nothing else in this run has. */
    int nextNumber() {
        return ++numbers;
    }

    RandomGenerator newRandom() {
        return SimulationOptions.generator(seed, nextNumber());
    }

    <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    /** Returns a random subset that is not empty, in the same order. */
    <T> List<T> someOf(List<T> all) {
        T certain = pick(all);
        return all.stream().filter(each -> each.equals(certain) || random.nextInt(3) == 0).toList();
    }

    /** Adds a machine with an empty disk. It reaches only the machines of its site. */
    Machine newMachine(String site, int number) {
        Machine machine = new Machine(this, site, number);
        machines.add(machine);
        return machine;
    }

    List<MemberProcess> processes() {
        return machines.stream().filter(Machine::isUp).map(Machine::process).toList();
    }

    /** The process that a machine reaches at an address; null if none listens there. */
    @Nullable MemberProcess processAt(Machine caller, String url) {
        for (Machine machine : machines) {
            if (machine.isUp() && machine.site.equals(caller.site) && machine.url.equals(url)) {
                return machine.process();
            }
        }
        return null;
    }

    // --- time ---

    void pass(long nanos) {
        time.passUntil(time.now() + nanos);
    }

    /** Lets time pass until a condition holds, and returns whether it does. */
    boolean await(long nanos, BooleanSupplier condition) {
        long end = time.now() + nanos;
        while (!condition.getAsBoolean()) {
            if (time.now() >= end) {
                return false;
            }
            pass(POLL_NANOS);
        }
        return true;
    }

    /** Lets a long time pass without simulating it. */
    void skip(long nanos) {
        tell("%d minutes pass".formatted(nanos / MINUTE));
        time.skip(nanos);
        skippedNanos += nanos;
        pass(POLL_NANOS);
    }

    long simulatedNanos() {
        return time.now() - skippedNanos;
    }

    // --- what has happened ---

    void tell(String line) {
        time.tell(() -> line);
    }

    /**
     * Adds a line to the trace, but not to the run's hash, because it may name a temporary file.
     */
    void show(String line) {
        if (trace != null) {
            trace.accept("%12.6f  %s".formatted(time.now() / 1e9, line));
        }
    }

    /** Counts what has happened, to show that a run has done real work. */
    void count(String what) {
        counts.merge(what, 1, Integer::sum);
    }

    SortedMap<String, Integer> counts() {
        return counts;
    }

    /** Notes the operator's mistake. From now on, members and tools may refuse something. */
    void slip(String what) {
        tell("SLIP: " + what);
        hasSlipped = true;
    }

    boolean hasSlipped() {
        return hasSlipped;
    }

    /** Notes that a member or a tool has refused something, which needs a slip as its cause. */
    void refused(String what) {
        count("refusal");
        if (!hasSlipped) {
            fail(new Violation("refusal", "without a slip, " + what));
        }
    }

    /** Ends the run from the timeline, because the code under test catches every exception. */
    void fail(Violation violation) {
        time.after(
                0,
                () -> {
                    throw violation;
                });
    }
}
