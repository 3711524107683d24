package dev.plinth.server.sim.campaign;

import dev.plinth.server.sim.Violation;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One kind of simulation.
 *
 * @param weight its share of a campaign's CPU time, relative to the weights of the others
 * @param gateSeeds how many new seeds the gate runs
 */
record Simulator(String name, int weight, int gateSeeds, Run run) {
    /** One seed in this many runs twice. */
    private static final int RUN_TWICE_EACH = 10;

    /** Runs one seed on the calling thread. Several threads call it at once. */
    interface Run {
        /**
         * Anything that it throws counts as a failure of the seed.
         *
         * @param trace receives the lines of a readable trace; null for none
         */
        Outcome run(long seed, @Nullable Consumer<String> trace);
    }

    /** Runs a seed. For some seeds, it also checks that a second run gives the same result. */
    Outcome check(long seed, @Nullable Consumer<String> trace) {
        Outcome first = run.run(seed, trace);
        if (seed % RUN_TWICE_EACH == 0) {
            Outcome second = run.run(seed, null);
            if (!second.equals(first)) {
                throw new Violation(
                        "deterministic", "a second run gave " + second + " instead of " + first);
            }
        }
        return first;
    }
}
