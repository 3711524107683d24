package dev.plinth.server.sim.availability;

import dev.plinth.server.sim.Operation;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.availability.TwinRun.Call;
import dev.plinth.server.sim.campaign.Outcome;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the same faults and calls twice, with and without {@code --one-round-trip}. Whenever the
 * ordinary path serves a call, the shortcuts must serve it about as soon.
 */
public final class TwinSimulation {
    /** How much later a response may come, in heartbeat intervals. */
    private static final int SLACK_HEARTBEATS = 5;

    /**
     * Whether a call gets through just before a fault is a matter of chance, and so is whether a
     * read must see a burst that has just begun. So a call is compared with the slowest of its kind
     * within this many heartbeat intervals. They cover the longest delay and the gap between calls.
     */
    private static final int NEIGHBOUR_HEARTBEATS = 5;

    private TwinSimulation() {}

    /**
     * Runs one seed, or throws its first {@link Violation}.
     *
     * @param trace receives the readable trace; null for none
     */
    public static Outcome run(long seed, @Nullable Consumer<String> trace) {
        SimulationOptions options = SimulationOptions.forTwin(seed, /* isOneRoundTrip= */ true);
        TwinSchedule schedule = TwinSchedule.draw(options);
        TwinRun ordinary =
                new TwinRun(
                        SimulationOptions.forTwin(seed, /* isOneRoundTrip= */ false),
                        schedule,
                        labelled("ordinary", trace));
        TwinRun shortcuts = new TwinRun(options, schedule, labelled("shortcuts", trace));
        compare(ordinary.run(), shortcuts.run(), schedule, options.electionNanos() / 10);
        return new Outcome(
                ordinary.time().now() + shortcuts.time().now(),
                "hashes %x and %x".formatted(ordinary.time().hash(), shortcuts.time().hash()));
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

    private static @Nullable Consumer<String> labelled(
            String label, @Nullable Consumer<String> trace) {
        return trace == null ? null : line -> trace.accept("%-9s %s".formatted(label, line));
    }

    private static void compare(
            List<Call> ordinary, List<Call> shortcuts, TwinSchedule schedule, long heartbeat) {
        int compared = 0;
        for (Call call : shortcuts) {
            long usual = slowestNear(call, ordinary, NEIGHBOUR_HEARTBEATS * heartbeat);
            if (usual == Operation.NEVER) {
                continue;
            }
            long allowed = usual + usual / 4 + SLACK_HEARTBEATS * heartbeat;
            long end = call.at() + allowed;
            // A member that has just returned may have given up its leader in only one of the runs.
            long from = call.at() - NEIGHBOUR_HEARTBEATS * heartbeat;
            if (end > schedule.nanos() || schedule.silences(call.member(), from, end)) {
                continue;
            }
            if (schedule.hasBurstAt(call.at()) && waitsForOwnDisk(call, shortcuts, allowed)) {
                continue;
            }
            compared++;
            if (call.nanos() > allowed) {
                throw late(call, usual, schedule);
            }
        }
        if (compared == 0) {
            throw new Violation("twin", "the ordinary path served no call");
        }
    }

    /**
     * On either path, a member whose disk hangs serves reads and writes only until the leader
     * commits an entry that the member has not stored. The two runs split a burst into different
     * batches, so on a slow link that commit can come much sooner in one of them.
     */
    private static boolean waitsForOwnDisk(Call call, List<Call> sameRun, long nanos) {
        return (call.kind() == TwinRun.Kind.READ || call.kind() == TwinRun.Kind.WRITE)
                && sameRun.stream()
                        .filter(other -> other.member() == call.member() && other.waitsForOwnDisk())
                        .anyMatch(other ->
                                other.at() >= call.at() && other.at() <= call.at() + nanos);
    }

    private static long slowestNear(Call call, List<Call> others, long nanos) {
        long slowest = 0;
        for (Call other : others) {
            if (other.member() == call.member()
                    && other.kind() == call.kind()
                    && Math.abs(other.at() - call.at()) <= nanos) {
                slowest = Math.max(slowest, other.nanos());
            }
        }
        return slowest;
    }

    private static Violation late(Call call, long usualNanos, TwinSchedule schedule) {
        String outcome =
                call.nanos() == Operation.NEVER
                        ? "is not served"
                        : "takes %.3f s".formatted(call.nanos() / 1e9);
        List<String> faults =
                schedule.steps().stream()
                        .map(step ->
                                "%s of %d at %.3f"
                                        .formatted(step.fault(), step.follower(), step.at() / 1e9))
                        .toList();
        return new Violation(
                "twin",
                "the %s at member %d at %.3f %s, and takes %.3f s on the ordinary path: %s"
                        .formatted(
                                call.kind(),
                                call.member(),
                                call.at() / 1e9,
                                outcome,
                                usualNanos / 1e9,
                                faults));
    }
}
