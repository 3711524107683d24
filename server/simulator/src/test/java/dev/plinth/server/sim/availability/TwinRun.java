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
import dev.plinth.server.sim.availability.TwinSchedule.Step;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One of the two runs of a {@link TwinSimulation}. The first member leads. Every member gets each
 * kind of call at fixed times, whether it has responded to the earlier ones or not.
 */
final class TwinRun {
    private static final long STEP_NANOS = 20 * SimulationOptions.MILLI;
    private static final long START_NANOS_MAX = 120 * SimulationOptions.SECOND;
    private static final long TTL_SECONDS = 3_600;
    private static final long UNKNOWN_LEASE = 7;
    private static final ByteString BURST_KEY = ByteString.copyFromUtf8("k00");

    /** The leader stores a burst in many batches, and may declare the first ones. */
    private static final long BURST_GAP_NANOS = SimulationOptions.MILLI;

    private static final int HEARTBEATS_BETWEEN_CALLS = 2;

    enum Kind {
        READ,
        WRITE,
        RENEWAL,
        RENEWAL_OF_UNKNOWN_LEASE
    }

    /**
     * @param at when it was sent, counted from the start of the calls
     * @param waitsForOwnDisk whether the member's disk hung then, and the leader had applied more
     */
    record Call(long at, int member, Kind kind, Operation operation, boolean waitsForOwnDisk) {
        /** How long the response took; {@link Operation#NEVER} if there was none. */
        long nanos() {
            return operation.nanos();
        }
    }

    private final SimulationOptions options;
    private final TwinSchedule schedule;
    private final Timeline time;
    private final CommittedLog committed = new CommittedLog();
    private final History history = new History(committed);
    private final SimulatedMember[] members;
    private final SimulatedNetwork network;
    private final Workload workload;
    private final SimulatedClient client;
    private final List<Call> calls = new ArrayList<>();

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
        this.network = new SimulatedNetwork(time, options, members);
        later[0] = network;
        this.workload = new Workload(options, history);
        this.client = new SimulatedClient(0, time, options, members, workload, history, false);
    }

    /** Returns the calls in the order in which they were sent. */
    List<Call> run() {
        try {
            Arrays.stream(members).forEach(SimulatedMember::start);
            await("the first member leads", this::makeFirstLead);
            Operation grant = workload.grant(client.number(), TTL_SECONDS, time.now());
            client.send(grant, members[0]);
            await("a lease is granted", grant::isAnswered);
            plan(grant);
            time.passUntil(time.now() + schedule.nanos());
            new HistoryCheck(
                            new StoreModel(options.minTtlSeconds()),
                            committed,
                            history.operations())
                    .check();
            return calls;
        } finally {
            Arrays.stream(members).forEach(member -> member.end(End.POWER_LOSS));
        }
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
        long heartbeat = options.electionNanos() / 10;
        long gap = HEARTBEATS_BETWEEN_CALLS * heartbeat / members.length;
        for (int i = 0; i * gap < schedule.nanos(); i++) {
            long at = i * gap;
            SimulatedMember member = members[i % members.length];
            time.after(at, () -> call(at, member, grant));
        }
        schedule.steps().forEach(step -> time.after(step.at(), () -> inject(step)));
        // Until then, a hung disk keeps the timeline from returning.
        time.after(
                schedule.nanos(),
                () -> Arrays.stream(members).forEach(member -> member.stalls().setDiskHung(false)));
    }

    private void call(long at, SimulatedMember member, Operation grant) {
        for (Kind kind : Kind.values()) {
            send(at, member, kind, grant);
        }
    }

    private void send(long at, SimulatedMember member, Kind kind, Operation grant) {
        int number = client.number();
        Operation operation =
                switch (kind) {
                    case READ -> Workload.registerGet(number, time.now());
                    case WRITE -> workload.registerPut(number, time.now());
                    case RENEWAL -> Workload.renewal(number, grant, time.now());
                    case RENEWAL_OF_UNKNOWN_LEASE ->
                            Workload.renewal(number, UNKNOWN_LEASE, time.now());
                };
        calls.add(new Call(at, member.index(), kind, operation, waitsForOwnDisk(member)));
        client.send(operation, member);
    }

    private boolean waitsForOwnDisk(SimulatedMember member) {
        return member.isUp()
                && member.stalls().isDiskHung()
                && member.up().store().currentRevision()
                        < members[0].up().store().currentRevision();
    }

    private void inject(Step step) {
        time.tell(step::toString);
        SimulatedMember follower = members[step.follower()];
        switch (step.fault()) {
            case DOWN -> follower.end(End.KILL);
            case CUT_OFF -> setCut(follower, 0, true);
            case PAUSED -> follower.pause(schedule.nanos() - step.at());
            case CUT_FROM_FOLLOWERS -> setCut(follower, 1, true);
            case HUNG_DISK -> follower.stalls().setDiskHung(true);
            case DELAYED, LAGGING, BURST -> network.slowDownTowards(follower.index(), step.link());
            case BURST_FOR_ALL -> {
                for (int to = 1; to < members.length; to++) {
                    network.slowDownTowards(to, step.link());
                }
            }
            case REPAIRED -> repair(follower);
        }
        for (int i = 0; i < step.puts(); i++) {
            time.after(i * BURST_GAP_NANOS, this::putLargeValue);
        }
    }

    private void putLargeValue() {
        int bytes = TwinSchedule.BURST_PUT_BYTES;
        client.send(workload.largePut(client.number(), BURST_KEY, bytes, time.now()), members[0]);
    }

    private void setCut(SimulatedMember follower, int firstOther, boolean isCut) {
        for (int other = firstOther; other < members.length; other++) {
            network.setCut(follower.index(), other, isCut);
            network.setCut(other, follower.index(), isCut);
        }
    }

    private void repair(SimulatedMember follower) {
        setCut(follower, 0, false);
        network.slowDownTowards(follower.index(), SlowLink.NONE);
        follower.stalls().setDiskHung(false);
        follower.resumeNow();
        if (!follower.isUp()) {
            follower.start();
        }
    }
}
