package dev.plinth.server.sim;

import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.observability.SinkLoggerFinder;
import dev.plinth.server.sim.campaign.Outcome;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Runs seeds of {@link ServerSimulation} for campaigns, and for the search for planted bugs. */
public final class ServerSimulationCampaign {
    private ServerSimulationCampaign() {}

    /**
     * Runs one seed, or throws its first {@link Violation}.
     *
     * @param trace receives the readable trace; null for none
     */
    public static Outcome run(long seed, @Nullable Consumer<String> trace) {
        SimulationOptions options = SimulationOptions.draw(seed);
        if (trace != null) {
            trace.accept(options.toString());
        }
        ServerSimulation.Totals totals = new ServerSimulation(options, trace).run();
        return new Outcome(totals.simulatedNanos(), totals);
    }

    /** The first violation among {@code count} seeds, with its seed, or an empty string. */
    public static String firstViolation(long first, int count) {
        for (long seed = first; seed < first + count; seed++) {
            try {
                var _ = run(seed, null);
            } catch (Violation e) {
                return "seed " + seed + ": " + e.getMessage();
            }
        }
        return "";
    }

    /** Silences the members' logs, because a run has hundreds of restarts. */
    public static void quietLog() {
        logFrom(LogLevel.FATAL);
    }

    /** Undoes {@link #quietLog}. */
    public static void usualLog() {
        logFrom(LogLevel.INFO);
    }

    private static void logFrom(LogLevel level) {
        SinkLoggerFinder.processSink()
                .configure(
                        new LogSink.Settings(
                                level, LogSink.Format.JSON, List.of(LogSink.standardError())));
    }
}
