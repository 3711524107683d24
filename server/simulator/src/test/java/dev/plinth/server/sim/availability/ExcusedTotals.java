package dev.plinth.server.sim.availability;

import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.availability.TwinComparison.Excuse;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongFunction;
import java.util.function.ToLongFunction;

/**
 * Compares the calls that a {@link TwinComparison} excuses, over many seeds. An excuse claims that
 * chance decides. The feature must then win about as much as it loses.
 *
 * <p>The calls of one seed share their fate, so each seed counts as one trial. If its difference is
 * as likely to be a gain as a loss, the sum exceeds three times the root of the sum of the squares
 * with a probability of at most 1.2 %, by Hoeffding's inequality. So it takes at least ten seeds
 * with an excuse to show a loss.
 */
final class ExcusedTotals {
    private static final int DEVIATIONS_MAX = 3;

    /** A feature may cost each call this much time, however regularly. */
    private static final long NANOS_PER_CALL_MAX = 10 * SimulationOptions.MILLI;

    /**
     * How some calls fare with the feature.
     *
     * @param lostCalls how many fewer of them are served
     * @param lostNanos how much longer they take together
     */
    record Difference(long calls, long lostCalls, long lostNanos) {
        Difference plus(Difference other) {
            return new Difference(
                    calls + other.calls, lostCalls + other.lostCalls, lostNanos + other.lostNanos);
        }
    }

    private final Map<Excuse, List<Difference>> bySeed = new EnumMap<>(Excuse.class);

    /** The first violation among {@code count} seeds or in their totals, or an empty string. */
    static String firstViolation(LongFunction<TwinComparison> simulation, long first, int count) {
        ExcusedTotals totals = new ExcusedTotals();
        long seed = first;
        try {
            for (; seed < first + count; seed++) {
                totals.add(simulation.apply(seed).excused());
            }
            seed--;
            totals.check();
            return "";
        } catch (Violation e) {
            return "seed " + seed + ": " + e.getMessage();
        }
    }

    void add(Map<Excuse, Difference> ofSeed) {
        ofSeed.forEach((excuse, difference) ->
                bySeed.computeIfAbsent(excuse, _ -> new ArrayList<>()).add(difference));
    }

    /** Throws a {@link Violation} if an excuse hides a loss that is too regular for chance. */
    void check() {
        bySeed.forEach((excuse, seeds) -> {
            if (isLoss(seeds, Difference::lostCalls)
                    || isLoss(seeds, seed -> seed.lostNanos - seed.calls * NANOS_PER_CALL_MAX)) {
                throw new Violation(
                        "twin",
                        "in the %d seeds so far that have it, the excuse %s hides a loss: %s"
                                .formatted(
                                        seeds.size(),
                                        excuse,
                                        seeds.stream().reduce(Difference::plus).orElseThrow()));
            }
        });
    }

    private static boolean isLoss(List<Difference> seeds, ToLongFunction<Difference> loss) {
        double sum = 0;
        double squares = 0;
        for (Difference seed : seeds) {
            double lost = (double) loss.applyAsLong(seed);
            sum += lost;
            squares += lost * lost;
        }
        return sum > DEVIATIONS_MAX * Math.sqrt(squares);
    }
}
