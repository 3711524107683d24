package dev.plinth.server.sim.availability;

import com.google.protobuf.ByteString;
import dev.plinth.server.sim.CommittedLog;
import dev.plinth.server.sim.History;
import dev.plinth.server.sim.HistoryCheck;
import dev.plinth.server.sim.Operation;
import dev.plinth.server.sim.SimulatedClient;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedMember.End;
import dev.plinth.server.sim.SimulatedNetwork;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.SlowLink;
import dev.plinth.server.sim.StoreModel;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.Workload;
import dev.plinth.server.sim.availability.TwinCall.Kind;
import dev.plinth.server.sim.availability.TwinSchedule.Step;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One of the two runs of a {@link TwinComparison}. The first member leads. Every member gets each
 * kind of call at fixed times, whether it has responded to the earlier ones or not.
 */
final class TwinRun {
    private static final long STEP_NANOS = 20 * SimulationOptions.MILLI;
    private static final long START_NANOS_MAX = 120 * SimulationOptions.SECOND;
    private static final long TTL_SECONDS = 3_600;
    private static final long UNKNOWN_LEASE = 7;
    private static final ByteString LARGE_KEY = ByteString.copyFromUtf8("k00");

    /** The leader stores a burst in many batches, and may declare the first ones. */
    private static final long BURST_GAP_NANOS = SimulationOptions.MILLI;

    private static final int HEARTBEATS_BETWEEN_CALLS = 2;

    /** A new leader probes a follower, sends it the backlog, and then the repeated writes. */
    private static final int TRIPS_OF_HANDOVER = 3;

    record Interval(long from, long to) {}

    private record SnapshotArrival(int member, long at) {}

    private final SimulationOptions options;
    private final TwinSchedule schedule;
    private final Timeline time;
    private final CommittedLog committed = new CommittedLog();
    private final History history = new History(committed);
    private final SimulatedMember[] members;
    private final SimulatedNetwork network;
    private final Workload workload;
    private final SimulatedClient client;
    private final List<TwinCall> calls = new ArrayList<>();
    private final List<Interval> elections = new ArrayList<>();
    private final List<Interval> handovers = new ArrayList<>();
    private final List<Long> handoverTimes = new ArrayList<>();
    private final List<SnapshotArrival> snapshots = new ArrayList<>();

    /** When the calls began. The times of calls, faults and elections count from here. */
    private long start;

    private SimulatedMember lastLeader;
    private boolean hasLeader = true;

    TwinRun(SimulationOptions options, TwinSchedule schedule, @Nullable Consumer<String> trace) {
        this.options = options;
        this.schedule = schedule;
        this.time = new Timeline(trace);
        this.members = new SimulatedMember[options.members()];
        SimulatedNetwork[] later = new SimulatedNetwork[1];
        for (int i = 0; i < members.length; i++) {
            members[i] =
                    new SimulatedMember(
                            i, time, options, options::clusterFlags, later, committed, log -> log);
        }
        this.lastLeader = members[0];
        this.network = new SimulatedNetwork(time, options, members);
        later[0] = network;
        network.onSnapshotReceived(member -> snapshots.add(new SnapshotArrival(member, now())));
        this.workload = new Workload(options, history);
        this.client = new SimulatedClient(0, time, options, members, workload, history, false);
    }

    void run() {
        try {
            Arrays.stream(members).forEach(SimulatedMember::start);
            await("the first member leads", this::makeFirstLead);
            Operation grant = workload.grant(client.number(), TTL_SECONDS, time.now());
            client.send(grant, members[0]);
            await("a lease is granted", grant::isAnswered);
            plan(grant);
            time.passUntil(time.now() + schedule.end());
            new HistoryCheck(
                            new StoreModel(options.minTtlSeconds()),
                            committed,
                            history.operations())
                    .check();
        } finally {
            Arrays.stream(members).forEach(member -> member.end(End.POWER_LOSS));
        }
    }

    /** The calls in the order in which they were sent. */
    List<TwinCall> calls() {
        return calls;
    }

    /** The times around the handovers of a hung leader, while a link is slow. */
    List<Interval> handovers() {
        return handovers;
    }

    /** The handovers at which this member was so far behind that it got a snapshot. */
    List<Interval> handoversWithSnapshotTo(int member) {
        long nanos = 2 * options.heartbeatNanos();
        return snapshots.stream()
                .filter(snapshot -> snapshot.member() == member)
                .filter(snapshot ->
                        handoverTimes.stream()
                                .anyMatch(at -> Math.abs(at - snapshot.at()) <= nanos))
                .map(snapshot -> new Interval(snapshot.at() - nanos, snapshot.at()))
                .toList();
    }

    /** The times between the failure of a leader, and its return or the next one's election. */
    List<Interval> elections() {
        return elections;
    }

    Timeline time() {
        return time;
    }

    private void await(String what, BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            if (time.now() > START_NANOS_MAX) {
                throw new Violation("liveness", "not within two minutes: " + what);
            }
            time.passUntil(time.now() + STEP_NANOS);
        }
    }

    private boolean makeFirstLead() {
        for (SimulatedMember member : members) {
            if (member.isLeader() && member.index() != 0) {
                long first = members[0].memberId();
                member.call(
                        member.life(),
                        () -> {
                            var _ = member.member().transferLeadership(first);
                        });
            }
        }
        return Arrays.stream(members)
                .allMatch(member -> member.member().leaderId() == members[0].memberId());
    }

    private void plan(Operation grant) {
        start = time.now();
        long gap = callGapNanos(options);
        for (int i = 0; i * gap < schedule.nanos(); i++) {
            SimulatedMember member = members[i % members.length];
            time.after(i * gap, () -> callAll(member, grant));
        }
        long loadGap = schedule.loadGapNanos();
        for (int i = 0; loadGap > 0 && i * loadGap < schedule.nanos(); i++) {
            SimulatedMember member = members[i % members.length];
            time.after(i * loadGap, () -> call(member, Kind.LARGE_WRITE, grant));
        }
        schedule.steps().forEach(step -> time.after(step.at(), () -> inject(step)));
        // Until then, a hung disk keeps the timeline from returning.
        time.after(
                schedule.end(),
                () -> Arrays.stream(members).forEach(member -> member.stalls().setDiskHung(false)));
    }

    /** The time between two small writes, at any members. */
    static long callGapNanos(SimulationOptions options) {
        return HEARTBEATS_BETWEEN_CALLS * options.heartbeatNanos() / options.members();
    }

    private long now() {
        return time.now() - start;
    }

    private void callAll(SimulatedMember member, Operation grant) {
        boolean hadLeader = hasLeader;
        hasLeader = Arrays.stream(members).anyMatch(SimulatedMember::isLeader);
        noteInterruptedHandover(hadLeader);
        noteHandover(hadLeader);
        for (Kind kind : Kind.values()) {
            if (kind != Kind.LARGE_WRITE) {
                call(member, kind, grant);
            }
        }
    }

    private void call(SimulatedMember member, Kind kind, Operation grant) {
        TwinCall call = new TwinCall(now(), member.index(), kind, waitsForOwnDisk(member));
        calls.add(call);
        attempt(call, grant);
    }

    private void attempt(TwinCall call, Operation grant) {
        int number = client.number();
        Operation operation =
                switch (call.kind()) {
                    case READ -> Workload.registerGet(number, time.now());
                    case WRITE -> workload.registerPut(number, time.now());
                    case LARGE_WRITE ->
                            workload.largePut(
                                    number, LARGE_KEY, TwinSchedule.LOAD_PUT_BYTES, time.now());
                    case RENEWAL -> Workload.renewal(number, grant, time.now());
                    case RENEWAL_OF_UNKNOWN_LEASE ->
                            Workload.renewal(number, UNKNOWN_LEASE, time.now());
                };
        call.attempted(operation, now());
        operation.onFailure(error -> {
            if (call.failed(error, now())) {
                time.after(TwinCall.REPEAT_NANOS, () -> attempt(call, grant));
            }
        });
        client.send(operation, members[call.member()]);
    }

    private boolean waitsForOwnDisk(SimulatedMember member) {
        return member.isUp()
                && member.stalls().isDiskHung()
                && members[0].isUp()
                && member.up().store().currentRevision()
                        < members[0].up().store().currentRevision();
    }

    private void inject(Step step) {
        time.tell(step::toString);
        SimulatedMember victim = members[step.member()];
        if (step.fault().silences() && victim.isLeader()) {
            beginElection();
        }
        switch (step.fault()) {
            case DOWN -> victim.end(End.KILL);
            case CUT_OFF -> setCut(victim, 0, true);
            case PAUSED -> victim.pause(schedule.end() - step.at());
            case CUT_FROM_FOLLOWERS -> setCut(victim, 1, true);
            case HUNG_DISK -> victim.stalls().setDiskHung(true);
            case DELAYED, LAGGING, BURST -> network.slowDownTowards(victim.index(), step.link());
            case BURST_FOR_ALL -> {
                for (int to = 1; to < members.length; to++) {
                    network.slowDownTowards(to, step.link());
                }
            }
            case REPAIRED -> repair(victim);
        }
        for (int i = 0; i < step.puts(); i++) {
            time.after(i * BURST_GAP_NANOS, this::putLargeValue);
        }
    }

    /**
     * The runs hand over at different times. That delays no call, except over a slow link. There,
     * the new leader may probe again and again: as in etcd, a follower drops an append that starts
     * before the commit index of a heartbeat that has overtaken it.
     */
    private void noteHandover(boolean hadLeader) {
        for (SimulatedMember member : members) {
            if (member.isLeader() && !lastLeader.isLeader()) {
                long nanos = schedule.slowestLinkNanos(now());
                if (nanos > 0 && lastLeader.stalls().isDiskHung()) {
                    handovers.add(
                            new Interval(
                                    now() - TRIPS_OF_HANDOVER * nanos,
                                    schedule.linksRepairedAfter(now()) + nanos));
                }
                if (hadLeader) {
                    handoverTimes.add(now());
                }
                lastLeader = member;
            }
        }
    }

    /** A fault that begins during a handover can stop its election, whenever a run hands over. */
    private void noteInterruptedHandover(boolean hadLeader) {
        long nanos = 2 * options.heartbeatNanos();
        if (hadLeader
                && !hasLeader
                && lastLeader.stalls().isDiskHung()
                && schedule.beginsFaultBetween(now() - nanos, now() + nanos)) {
            beginElection();
        }
    }

    private void beginElection() {
        int place = elections.size();
        elections.add(new Interval(now(), schedule.end()));
        time.after(STEP_NANOS, () -> awaitElection(place));
    }

    private void awaitElection(int place) {
        if (Arrays.stream(members)
                .filter(SimulatedMember::isLeader)
                .anyMatch(leader -> !schedule.silences(leader.index(), now(), now()))) {
            elections.set(place, new Interval(elections.get(place).from(), now()));
        } else {
            time.after(STEP_NANOS, () -> awaitElection(place));
        }
    }

    private void putLargeValue() {
        int bytes = TwinSchedule.BURST_PUT_BYTES;
        client.send(workload.largePut(client.number(), LARGE_KEY, bytes, time.now()), members[0]);
    }

    private void setCut(SimulatedMember victim, int firstOther, boolean isCut) {
        for (int other = firstOther; other < members.length; other++) {
            network.setCut(victim.index(), other, isCut);
            network.setCut(other, victim.index(), isCut);
        }
    }

    private void repair(SimulatedMember victim) {
        setCut(victim, 0, false);
        network.slowDownTowards(victim.index(), SlowLink.NONE);
        victim.stalls().setDiskHung(false);
        victim.resumeNow();
        if (!victim.isUp()) {
            victim.start();
        }
    }
}
