package dev.plinth.server.sim.availability;

import dev.plinth.server.sim.SimulatedClient;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.Workload;
import java.util.List;

/**
 * Requires that each of some members serves reads, writes, watches and renewals within a bound.
 *
 * <p>It works with timers, and not with a loop around the timeline, because a hung disk keeps the
 * timeline from returning.
 */
public final class ProgressCheck {
    /** Elections can fail several times in a row, because their timeouts are random. */
    private static final int ELECTIONS_MAX = 20;

    /** For the messages that slow links still hold, and for a member that has to catch up. */
    private static final long CATCH_UP_NANOS = 10 * SimulationOptions.SECOND;

    private static final long POLL_NANOS = 100 * SimulationOptions.MILLI;

    private final Timeline time;
    private final List<SimulatedMember> members;
    private final List<Probe> probes;
    private final long boundNanos;
    private boolean isPassed;

    public ProgressCheck(
            Timeline time,
            SimulationOptions options,
            List<SimulatedMember> members,
            SimulatedClient client,
            Workload workload) {
        this.time = time;
        this.members = members;
        this.probes =
                members.stream()
                        .map(member -> new Probe(time, options, member, client, workload))
                        .toList();
        this.boundNanos = ELECTIONS_MAX * options.electionNanos() + CATCH_UP_NANOS;
    }

    /** Starts the probes, and runs an action once all members have served theirs. */
    public void start(Runnable afterwards) {
        probes.forEach(Probe::start);
        poll(time.now() + boundNanos, afterwards);
    }

    public boolean isPassed() {
        return isPassed;
    }

    private void poll(long deadline, Runnable afterwards) {
        List<Probe> waiting =
                probes.stream().filter(probe -> !probe.isServed() && !probe.isRemoved()).toList();
        if (waiting.isEmpty()) {
            isPassed = true;
            afterwards.run();
        } else if (time.now() < deadline) {
            time.after(POLL_NANOS, () -> poll(deadline, afterwards));
        } else {
            members.forEach(member -> time.tell(member::state));
            throw new Violation(
                    "progress", "after %.1f s, %s".formatted(boundNanos / 1e9, waiting));
        }
    }
}
