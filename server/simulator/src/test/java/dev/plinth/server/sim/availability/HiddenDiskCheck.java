package dev.plinth.server.sim.availability;

import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.sim.Operation;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.availability.SlowDisks.Stop;
import java.util.List;

/**
 * Checks what {@code --hide-slow-disk} gains while a majority is healthy. Below its bound, a member
 * whose disk has stopped serves as quickly as the others. Beyond it, the member sends calls away
 * instead of letting them time out.
 */
final class HiddenDiskCheck {
    /** A leader hands over after 15 s, and then cannot store the new term. */
    private static final long LEADER_NANOS = 14 * SimulationOptions.SECOND;

    /** What a small write takes of the bound, or a large one besides its value. */
    private static final int WRITE_BYTES = 200;

    /** The member keeps a reserve, and its write buffer may have older changes. */
    private static final double USABLE_PART_OF_BOUND = 0.7;

    private final SlowDisks disks;
    private final TwinComparison comparison;
    private final long heartbeat;
    private final long slackNanos;
    private final long electionNanos;

    /** How long the load takes to reach the bound. */
    private final long boundNanos;

    HiddenDiskCheck(SimulationOptions options, SlowDisks disks, TwinComparison comparison) {
        this.disks = disks;
        this.comparison = comparison;
        this.heartbeat = options.heartbeatNanos();
        this.slackNanos = TwinComparison.SLACK_HEARTBEATS * heartbeat;
        this.electionNanos = options.electionNanos();
        double bytesPerNano =
                (double) WRITE_BYTES / TwinRun.callGapNanos(options)
                        + (double) (WRITE_BYTES + TwinSchedule.LOAD_PUT_BYTES)
                                / disks.schedule().loadGapNanos();
        long boundBytes = new MemoryPlan(options.limits().heapBytes()).unstoredBytes();
        this.boundNanos = (long) (USABLE_PART_OF_BOUND * boundBytes / bytesPerNano);
    }

    void check() {
        // A leader that hands over ends the gain for all members with a stopped disk.
        long hiddenUntil = Operation.NEVER;
        for (Stop stop : disks.stops()) {
            long nanos = stop.member() == 0 ? Math.min(boundNanos, LEADER_NANOS) : boundNanos;
            if (stop.from() + nanos < stop.to()) {
                hiddenUntil = Math.min(hiddenUntil, stop.from() + nanos);
            }
        }
        for (Stop stop : disks.stops()) {
            requireHidden(stop, Math.min(stop.to(), hiddenUntil - slackNanos));
            requireNoneWaits(stop);
        }
    }

    private List<TwinCall> callsDuring(Stop stop, long until) {
        return comparison.callsWithFeature().stream()
                .filter(call -> call.member() == stop.member())
                .filter(call -> stop.from() <= call.at() && call.at() < until)
                .toList();
    }

    private boolean isHealthy(int member) {
        return disks.stops().stream().noneMatch(stop -> stop.member() == member);
    }

    private void requireHidden(Stop stop, long until) {
        // It takes the member and its leader a few heartbeats to notice that a disk is slow.
        long noticed =
                disks.stops().stream()
                                .filter(other -> other.member() == stop.member())
                                .findFirst()
                                .orElseThrow()
                                .from()
                        + slackNanos;
        for (TwinCall call : callsDuring(stop, until)) {
            long others =
                    comparison.slowestNear(
                            call,
                            comparison.callsWithFeature(),
                            other -> isHealthy(other.member()));
            if (call.nanos() - others > (call.at() < noticed ? slackNanos : 2 * heartbeat)) {
                throw violation("%s, and %.3f s at the others".formatted(call, others / 1e9), call);
            }
        }
    }

    /**
     * The calls that are under way when the member can go no further wait for its disk. So do those
     * of the next election timeout, if the disk has only just stopped.
     */
    private void requireNoneWaits(Stop stop) {
        List<TwinCall> waiting =
                callsDuring(stop, stop.to()).stream()
                        .filter(call -> call.firstResponseNanos() > slackNanos)
                        .toList();
        if (waiting.isEmpty()) {
            return;
        }
        long until = Math.max(waiting.getFirst().at(), stop.from() + electionNanos) + slackNanos;
        TwinCall last = waiting.getLast();
        if (last.at() > until) {
            throw violation(
                    "%s, and is not sent away at once, long after %s"
                            .formatted(last, waiting.getFirst()),
                    last);
        }
    }

    private Violation violation(String what, TwinCall call) {
        return new Violation(
                "slow disk is hidden", what + ": " + disks.schedule().describeUntil(call.at()));
    }
}
