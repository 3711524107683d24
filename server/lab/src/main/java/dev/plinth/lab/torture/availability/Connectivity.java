package dev.plinth.lab.torture.availability;

import dev.plinth.lab.torture.faults.Fault;
import dev.plinth.lab.torture.faults.FaultLog.Disturbance;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Works out from the injected faults which test calls ({@link Probe}s) a cluster could have served.
 * It uses neither what a member reports nor the outcome of a call.
 *
 * <p>A member is connected unless a fault has disabled it and the tool has not undone that yet. So
 * a member on slow links is connected, and so is one that is starting or catching up. A member
 * whose disk stutters is connected too, but the majority must exist without it.
 *
 * @param voters the names of the members with a vote
 */
public record Connectivity(List<String> voters, List<Disturbance> faults) {
    /**
     * A fault can affect calls that began up to this long before it, because they may still run.
     */
    private static final long BEFORE_NANOS = Duration.ofSeconds(1).toNanos();

    /** A fault can affect calls that begin up to this long after it was undone. */
    private static final long AFTER_NANOS = Duration.ofSeconds(2).toNanos();

    /**
     * Whether the call's member and a majority of the voters were connected at every moment from
     * when the call was due until its deadline.
     */
    boolean shouldBeServed(Probe probe) {
        long deadline = probe.dueNanos() + Probe.DEADLINE.toNanos();
        // A member can lose its connection only when a fault begins, so only those times need a
        // test.
        return isInMajority(probe.member(), probe.dueNanos())
                && faults.stream()
                        .mapToLong(Disturbance::begin)
                        .filter(begin -> begin > probe.dueNanos() && begin < deadline)
                        .allMatch(begin -> isInMajority(probe.member(), begin));
    }

    private boolean isInMajority(String member, long time) {
        return isConnected(member, time)
                && voters.stream()
                                .filter(each -> isConnected(each, time) && !stutters(each, time))
                                .count()
                        > voters.size() / 2;
    }

    private boolean isConnected(String member, long time) {
        return faultsAt(time)
                .filter(each -> each.kind().disablesVictim())
                // A flood exhausts the quota, and then all members must refuse writes.
                .noneMatch(each -> each.member().equals(member) || each.kind() == Fault.Kind.FLOOD);
    }

    private boolean stutters(String member, long time) {
        return faultsAt(time)
                .anyMatch(each ->
                        each.kind() == Fault.Kind.STUTTERING_DISK && each.member().equals(member));
    }

    private Stream<Disturbance> faultsAt(long time) {
        return faults.stream().filter(each -> each.begin() <= time && time < each.undoneAt());
    }

    /**
     * Returns the kinds of the faults, at any member, that were close enough in time to affect a
     * call.
     */
    Set<Fault.Kind> faultsAround(Probe probe) {
        Set<Fault.Kind> kinds = EnumSet.noneOf(Fault.Kind.class);
        for (Disturbance each : faults) {
            if (each.begin() <= probe.dueNanos() + BEFORE_NANOS
                    && probe.dueNanos() - AFTER_NANOS < each.undoneAt()) {
                kinds.add(each.kind());
            }
        }
        return kinds;
    }
}
