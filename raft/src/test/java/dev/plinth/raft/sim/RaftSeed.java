package dev.plinth.raft.sim;

import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** One seed for a campaign: a run with three members, one with five, and one with seven. */
public record RaftSeed(long simulatedNanos, long events, long fingerprint) {
    private static final int EVENTS = 2_500;

    /**
     * Runs the seed, or throws its first {@link Violation}.
     *
     * @param trace receives the readable trace; null for none
     */
    public static RaftSeed run(long seed, @Nullable Consumer<String> trace) {
        long micros = 0;
        long events = 0;
        long fingerprint = 0;
        for (int members : List.of(3, 5, 7)) {
            SimulationOptions options = SimulationOptions.draw(seed, members, EVENTS);
            if (trace != null) {
                trace.accept(options.toString());
            }
            Simulation simulation = new Simulation(options, trace);
            simulation.run();
            micros += simulation.now();
            events += simulation.events();
            fingerprint = 31 * fingerprint + simulation.fingerprint();
        }
        return new RaftSeed(TimeUnit.MICROSECONDS.toNanos(micros), events, fingerprint);
    }
}
