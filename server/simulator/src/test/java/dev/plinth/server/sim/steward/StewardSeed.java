package dev.plinth.server.sim.steward;

import dev.plinth.server.sim.campaign.Outcome;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Runs one seed of {@link StewardSimulation} for a campaign. */
public final class StewardSeed {
    private StewardSeed() {}

    public static Outcome inStatefulSet(long seed, @Nullable Consumer<String> trace) {
        return run(new StewardSimulation(seed, true, trace));
    }

    public static Outcome onMachines(long seed, @Nullable Consumer<String> trace) {
        return run(new StewardSimulation(seed, false, trace));
    }

    private static Outcome run(StewardSimulation simulation) {
        StewardSimulation.Totals totals = simulation.run();
        return new Outcome(simulation.time.now(), totals);
    }
}
