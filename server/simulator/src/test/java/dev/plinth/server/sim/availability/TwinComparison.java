package dev.plinth.server.sim.availability;

import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.sim.Operation;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.availability.ExcusedTotals.Difference;
import dev.plinth.server.sim.availability.TwinRun.Interval;
import dev.plinth.server.sim.campaign.Outcome;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the same faults and calls twice, without a feature and with it. Whenever a call is served
 * without the feature, it must be served about as soon with it. A call whose fate is a matter of
 * chance has an {@link Excuse}, and counts in the {@link ExcusedTotals} instead.
 */
final class TwinComparison {
    /** How much later a response may come, in heartbeat intervals. */
    static final int SLACK_HEARTBEATS = 5;

    /**
     * Whether a call gets through just before a fault is a matter of chance, and so is whether a
     * read must see a burst that has just begun. So a call is compared with the slowest of its kind
     * within this many heartbeat intervals. They cover the longest delay and the gap between calls.
     */
    private static final int NEIGHBOUR_HEARTBEATS = 5;

    /** Lost writes take up room in a follower's forwarding window for this long. */
    private static final long LOST_WRITE_NANOS = 2 * SimulationOptions.SECOND;

    /** With a larger heap, the lost writes of these clients cannot fill that window. */
    private static final long SMALL_HEAP_BYTES_MAX = 4 << 20;

    /** Of the calls that are served without the feature, each seed compares at least so many. */
    private static final int COMPARED_PERCENT_MIN = 20;

    /** The same for all calls, in case a fault of the simulator lets both runs serve little. */
    private static final int COMPARED_PERCENT_OF_ALL_MIN = 10;

    /**
     * A call gets the first one that fits. Those before {@link #NOT_SERVED} thus also cover the
     * calls that only the feature serves, and their totals have the gains as well as the losses.
     */
    enum Excuse {
        /** The call's member is silent, or has just returned. */
        SILENT_MEMBER,
        /** In one of the runs, a leader has failed, or a fault has begun during a handover. */
        ELECTION,
        /** Both runs pay for a handover over a slow link, but at different times. */
        HANDOVER_OVER_SLOW_LINK,
        /**
         * A leader that hands over drops forwarded writes. A member that then gets a snapshot
         * cannot tell which, and so repeats none. The runs hand over at different times.
         */
        SNAPSHOT_AT_HANDOVER,
        /** Without the feature, the member's queue overflows, and takes only some of the writes. */
        FULL_QUEUE,
        /**
         * Without the feature, this call or one of its neighbours is not served, or only just
         * before the timeout that ends this one.
         */
        NOT_SERVED,
        /** See {@link #waitsForOwnDisk}. Only if both runs treat a slow disk alike. */
        OWN_DISK
    }

    private final TwinSchedule schedule;
    private final long heartbeat;
    private final long timeoutNanos;
    private final boolean hasSmallHeap;
    private final boolean treatSlowDiskAlike;
    private final TwinRun without;
    private final TwinRun with;
    private final Map<Excuse, Difference> excused = new EnumMap<>(Excuse.class);
    private final List<TwinCall> refusedWithoutFeature = new ArrayList<>();
    private int compared;

    private TwinComparison(
            TwinSchedule schedule,
            SimulationOptions options,
            boolean treatSlowDiskAlike,
            TwinRun without,
            TwinRun with) {
        this.schedule = schedule;
        this.hasSmallHeap = options.limits().heapBytes() <= SMALL_HEAP_BYTES_MAX;
        this.treatSlowDiskAlike = treatSlowDiskAlike;
        this.heartbeat = options.heartbeatNanos();
        this.timeoutNanos = 5 * SimulationOptions.SECOND + 2 * options.electionNanos();
        this.without = without;
        this.with = with;
    }

    /**
     * Runs both and compares them, or throws the first {@link Violation}.
     *
     * @param trace receives the readable trace; null for none
     */
    static TwinComparison of(
            SimulationOptions without,
            SimulationOptions with,
            TwinSchedule schedule,
            @Nullable Consumer<String> trace) {
        TwinComparison comparison =
                new TwinComparison(
                        schedule,
                        with,
                        without.hideSlowDisk() == with.hideSlowDisk(),
                        new TwinRun(without, schedule, labelled("without", trace)),
                        new TwinRun(with, schedule, labelled("with", trace)));
        comparison.without.run();
        comparison.with.run();
        comparison.compareAll();
        return comparison;
    }

    private static @Nullable Consumer<String> labelled(
            String label, @Nullable Consumer<String> trace) {
        return trace == null ? null : line -> trace.accept("%-7s %s".formatted(label, line));
    }

    List<TwinCall> callsWithFeature() {
        return with.calls();
    }

    Map<Excuse, Difference> excused() {
        return excused;
    }

    Outcome outcome() {
        return new Outcome(
                without.time().now() + with.time().now(),
                "%d of %d calls compared, hashes %x and %x"
                        .formatted(
                                compared,
                                with.calls().size(),
                                without.time().hash(),
                                with.time().hash()));
    }

    private void compareAll() {
        without.calls().stream().filter(TwinCall::isOneTooMany).forEach(refusedWithoutFeature::add);
        int calls = with.calls().size();
        for (int i = 0; i < calls; i++) {
            compare(without.calls().get(i), with.calls().get(i));
        }
        long served = without.calls().stream().filter(TwinCall::isServed).count();
        if (100L * compared < COMPARED_PERCENT_MIN * served
                || 100 * compared < COMPARED_PERCENT_OF_ALL_MIN * calls) {
            throw new Violation(
                    "twin",
                    "only %d of %d calls are compared, and %d are served without the feature: %s"
                            .formatted(compared, calls, served, excused));
        }
    }

    private void compare(TwinCall usual, TwinCall call) {
        long usualNanos =
                slowestNear(call, without.calls(), other -> other.member() == call.member());
        long allowed =
                usualNanos == Operation.NEVER
                        ? 0
                        : usualNanos + usualNanos / 4 + SLACK_HEARTBEATS * heartbeat;
        // A leader whose log is full drops a forwarded write a little before its timeout.
        long waitNanosMax =
                call.kind().isWrite() ? MessageReceiver.PROPOSAL_WAIT_NANOS_MAX : timeoutNanos;
        boolean isNearTimeout = usualNanos > waitNanosMax - SLACK_HEARTBEATS * heartbeat;
        Excuse excuse = excuse(call, isNearTimeout && call.hasTimedOut() ? 0 : allowed);
        if (excuse != null) {
            excused.merge(excuse, difference(usual, call), Difference::plus);
        } else if (call.nanos() <= allowed) {
            compared++;
        } else {
            throw new Violation(
                    "twin",
                    "%s, and %.3f s without the feature: %s"
                            .formatted(
                                    call,
                                    usualNanos / 1e9,
                                    schedule.describeUntil(call.at() + allowed)));
        }
    }

    /**
     * @param allowed how long the call may take; 0 if there is nothing to compare it with
     */
    private @Nullable Excuse excuse(TwinCall call, long allowed) {
        // A member that has just returned may have given up its leader in only one of the runs.
        long from = call.at() - NEIGHBOUR_HEARTBEATS * heartbeat;
        if (call.kind().isWrite() && hasSmallHeap) {
            // In the other run, it has gone on forwarding writes, which were lost.
            from = Math.min(from, call.at() - LOST_WRITE_NANOS);
        }
        long to = call.at() + allowed;
        if (schedule.silences(call.member(), from, to)) {
            return Excuse.SILENT_MEMBER;
        }
        if (overlapsInEitherRun(TwinRun::elections, call.at(), to)) {
            return Excuse.ELECTION;
        }
        if (overlapsInEitherRun(TwinRun::handovers, call.at(), to)) {
            return Excuse.HANDOVER_OVER_SLOW_LINK;
        }
        if (call.kind().isWrite()
                && overlapsInEitherRun(
                        run -> run.handoversWithSnapshotTo(call.member()), call.at(), to)) {
            return Excuse.SNAPSHOT_AT_HANDOVER;
        }
        if (call.kind().isWrite() && overflowsWithoutFeature(call.member(), call.at(), to)) {
            return Excuse.FULL_QUEUE;
        }
        if (allowed == 0) {
            return Excuse.NOT_SERVED;
        }
        return schedule.hasBurstAt(call.at()) && waitsForOwnDisk(call, to) ? Excuse.OWN_DISK : null;
    }

    private boolean overflowsWithoutFeature(int member, long from, long to) {
        // A write waits in the queue for up to its timeout.
        long earliest = from - timeoutNanos;
        return refusedWithoutFeature.stream()
                .anyMatch(call ->
                        call.member() == member && earliest <= call.at() && call.at() <= to);
    }

    private boolean overlapsInEitherRun(
            Function<TwinRun, List<Interval>> intervals, long from, long to) {
        return Stream.of(without, with)
                .flatMap(run -> intervals.apply(run).stream())
                .anyMatch(interval -> interval.from() <= to && from <= interval.to());
    }

    /**
     * During a burst, a member with a hung disk serves reads and writes only until the leader
     * commits an entry that the member has not stored. Hiding the disk does not help, because no
     * heartbeat commits that entry, and the append that does so waits behind the burst. The two
     * runs split a burst into different batches, so that commit can come much sooner in one.
     */
    private boolean waitsForOwnDisk(TwinCall call, long until) {
        return treatSlowDiskAlike
                && !call.kind().isRenewal()
                && with.calls().stream()
                        .filter(other -> other.member() == call.member() && other.waitsForOwnDisk())
                        .anyMatch(other -> other.at() >= call.at() && other.at() <= until);
    }

    /** The longest time that a call of the same kind takes at about the same time. */
    long slowestNear(TwinCall call, List<TwinCall> others, Predicate<TwinCall> isMeant) {
        long slowest = 0;
        for (TwinCall other : others) {
            if (other.kind() == call.kind()
                    && Math.abs(other.at() - call.at()) <= NEIGHBOUR_HEARTBEATS * heartbeat
                    && isMeant.test(other)) {
                slowest = Math.max(slowest, other.nanos());
            }
        }
        return slowest;
    }

    private Difference difference(TwinCall usual, TwinCall call) {
        // A call that is not served has waited until the end.
        long nanosMax = schedule.end() - call.at();
        return new Difference(
                /* calls= */ 1,
                (usual.isServed() ? 1 : 0) - (call.isServed() ? 1 : 0),
                Math.min(call.nanos(), nanosMax) - Math.min(usual.nanos(), nanosMax));
    }
}
