package dev.plinth.server.sim.availability;

import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.campaign.Outcome;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A {@link TwinComparison} for {@code --hide-slow-disk}, under {@link SlowDisks}. Where the other
 * members can serve, a {@link HiddenDiskCheck} also demands the gain.
 */
public final class DiskTwinSimulation {
    private static final long LARGE_HEAP_BYTES = 1 << 30;

    /** The load reaches the bound of such a heap within a second, or within many. */
    private static final long SMALL_HEAP_BYTES_MIN = 512 << 10;

    private DiskTwinSimulation() {}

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
        RandomGenerator random = SimulationOptions.generator(seed, 16);
        long heapBytes =
                random.nextBoolean() ? LARGE_HEAP_BYTES : SMALL_HEAP_BYTES_MIN << random.nextInt(4);
        SimulationOptions without = options(seed, /* hidesSlowDisk= */ false, heapBytes);
        SimulationOptions with = options(seed, /* hidesSlowDisk= */ true, heapBytes);
        SlowDisks disks = SlowDisks.draw(with, random);
        if (trace != null) {
            trace.accept(with + "\n" + disks);
        }
        TwinComparison comparison = TwinComparison.of(without, with, disks.schedule(), trace);
        if (disks.leavesHealthyMajority()) {
            new HiddenDiskCheck(with, disks, comparison).check();
        }
        return comparison;
    }

    private static SimulationOptions options(long seed, boolean hidesSlowDisk, long heapBytes) {
        return SimulationOptions.forTwin(
                seed, /* isOneRoundTrip= */ true, hidesSlowDisk, heapBytes);
    }
}
