package dev.plinth.server.sim.availability;

import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.campaign.Outcome;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A {@link TwinComparison} for {@code --one-round-trip}. In one seed of four, both runs have {@code
 * --hide-slow-disk=false}.
 */
public final class TwinSimulation {
    private static final long HEAP_BYTES = 1 << 30;

    private TwinSimulation() {}

    /**
     * Runs one seed, or throws its first {@link Violation}.
     *
     * @param trace receives the readable trace; null for none
     */
    public static Outcome run(long seed, @Nullable Consumer<String> trace) {
        return compare(seed, trace).outcome();
    }

    /** The first violation among {@code count} seeds or in their totals, or an empty string. */
    public static String firstViolation(long first, int count) {
        return ExcusedTotals.firstViolation(seed -> compare(seed, null), first, count);
    }

    static TwinComparison compare(long seed, @Nullable Consumer<String> trace) {
        boolean hides = SimulationOptions.generator(seed, 15).nextInt(4) != 0;
        SimulationOptions without =
                SimulationOptions.forTwin(seed, /* isOneRoundTrip= */ false, hides, HEAP_BYTES);
        SimulationOptions with =
                SimulationOptions.forTwin(seed, /* isOneRoundTrip= */ true, hides, HEAP_BYTES);
        return TwinComparison.of(without, with, TwinSchedule.draw(with), trace);
    }
}
