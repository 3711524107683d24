package dev.plinth.server.sim.steward;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.sim.CommittedLog;
import dev.plinth.server.sim.History;
import dev.plinth.server.sim.HistoryCheck;
import dev.plinth.server.sim.MemberCheck;
import dev.plinth.server.sim.Nemesis;
import dev.plinth.server.sim.SimulatedClient;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedNetwork;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.StoreModel;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.Workload;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.testing.QuietLog;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One run of a StatefulSet of complete members, from empty volumes on, with automatic repair and
 * the autopilot. It serves clients under the faults of both nemeses, and {@link StepCheck} watches
 * each step. Afterwards the set must heal by itself, unless the faults have left no intact
 * majority. If it has healed, {@link LastingFaults} follow. In any case, no acknowledged write may
 * be lost.
 *
 * <p>Or the members run on machines, with {@code --initial-cluster}. Nobody replaces a lost volume
 * there or scales the cluster, so only repairs change it.
 */
public final class StewardSimulation {
    static final int VOTERS_MAX = 5;

    /** A steward may still act on what the API server said this long ago. */
    static final long RECENT_NANOS = 20 * SimulationOptions.SECOND;

    private static final long HEAL_NANOS = 400 * SimulationOptions.SECOND;
    private static final long KUBELET_NANOS = 100 * SimulationOptions.MILLI;

    /** How many lasting faults follow the nemeses, one after the other. */
    private static final int ROUNDS = 2;

    /** Long enough for a pass of the scrub. */
    private static final long SCRUB_NANOS = 4 * SimulationOptions.SECOND;

    /**
     * What a run has done.
     *
     * @param steps how often each kind of step was taken, and how the run has ended
     */
    record Totals(long hash, int responses, SortedMap<String, Integer> steps) {}

    final SimulationOptions options;
    final boolean isStatefulSet;
    final Timeline time;
    final CommittedLog committed = new CommittedLog();
    final SimulatedNetwork network;
    final List<SimulatedPod> pods = new ArrayList<>();
    final SimulatedPeerPorts peers;
    final StepCheck steps = new StepCheck(this);
    final SetNemesis api;
    final WrongKeys wrongKeys = new WrongKeys(this);
    final LastingFaults lasting;
    private final @Nullable Consumer<String> trace;
    private final SimulatedMember[] slots = new SimulatedMember[VOTERS_MAX + 1];
    private final long[] unwantedAt = new long[slots.length];
    private final History history = new History(committed);
    private long disarmAt;

    /**
     * @param trace receives the readable trace, with the stewards' logs; null for none
     */
    StewardSimulation(long seed, boolean isStatefulSet, @Nullable Consumer<String> trace) {
        this.isStatefulSet = isStatefulSet;
        this.options = SimulationOptions.draw(seed).slowedDown(4);
        this.trace = trace;
        this.time = new Timeline(trace);
        this.api = new SetNemesis(this);
        this.lasting = new LastingFaults(this);
        this.peers = new SimulatedPeerPorts(this);
        SimulatedNetwork[] later = new SimulatedNetwork[1];
        for (int i = 0; i < slots.length; i++) {
            int own = i;
            HangingDisk disk =
                    new HangingDisk(time, nanos -> slots[own].stalls().hangNextSync(nanos));
            slots[i] =
                    new SimulatedMember(
                            i, time, options, (index, _) -> flags(index), later, committed, disk);
            pods.add(new SimulatedPod(this, slots[i], disk, name(i)));
        }
        this.network = new SimulatedNetwork(time, options, slots);
        later[0] = network;
    }

    private static String name(int index) {
        return index < VOTERS_MAX ? "db-" + index : "db-replica-0";
    }

    private List<String> flags(int index) {
        List<String> flags = new ArrayList<>(options.memberFlags(index));
        flags.addAll(
                List.of(
                        "--name=" + name(index),
                        "--initial-advertise-peer-urls=" + SimulatedPod.url(name(index)),
                        isStatefulSet ? "--stateful-set" : "--initial-cluster=" + founders(),
                        "--replica=" + (index == VOTERS_MAX),
                        "--max-learners=10",
                        "--autopilot",
                        "--autopilot-interval=150ms",
                        "--leader-priority=" + (index + options.seed()) % 3,
                        "--scrub-interval=3s"));
        return flags;
    }

    private String founders() {
        return IntStream.range(0, api.voters)
                .mapToObj(i -> name(i) + "=" + SimulatedPod.url(name(i)))
                .collect(Collectors.joining(","));
    }

    /** The log of a pod's steward. It goes to the trace, and not into the hash. */
    Log log(String name) {
        Consumer<String> sink = trace;
        if (sink == null) {
            return QuietLog.create();
        }
        OutputStream lines =
                new ByteArrayOutputStream() {
                    @Override
                    public synchronized void write(byte[] line, int offset, int length) {
                        String text =
                                new String(line, offset, length, UTF_8)
                                        .replaceFirst(".*?\"msg\":", "")
                                        .strip();
                        sink.accept("%12.6f  %s: %s".formatted(time.now() / 1e9, name, text));
                    }
                };
        return new Log(
                new LogSink(
                        InstantSource.system(),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.INFO, LogSink.Format.JSON, List.of(lines))),
                "");
    }

    SimulatedPod podAt(String url) {
        return pods.stream()
                .filter(pod -> SimulatedPod.url(pod.name).equals(url))
                .findAny()
                .orElseThrow();
    }

    /** The committed membership. */
    ClusterView cluster() {
        return committed.quorums().newest();
    }

    private boolean isWanted(SimulatedPod pod) {
        return pod.isReplica() ? api.replicas > 0 : pod.slot.index() < api.voters;
    }

    /** Whether the set has recently been too small for a pod. */
    boolean wasUnwanted(SimulatedPod pod) {
        return !isWanted(pod) || time.now() - unwantedAt[pod.slot.index()] < RECENT_NANOS;
    }

    /** Whether most voters have their volumes, with unchanged files. */
    boolean hasIntactMajorityWithout(@Nullable SimulatedPod spared) {
        List<Long> voters = cluster().confState().voters();
        long intact =
                pods.stream()
                        .filter(pod ->
                                pod != spared && !pod.isInjured && voters.contains(pod.volumeId))
                        .count();
        return 2 * intact > voters.size();
    }

    /**
     * Whether the last change of the voters is known to be committed by no voter that runs, and the
     * former voters have no intact majority. Raft cannot leave that state.
     */
    private boolean hasLostLastChange() {
        List<SimulatedPod> running = pods.stream().filter(pod -> pod.slot.isUp()).toList();
        List<Long> known =
                running.stream()
                        .filter(pod -> cluster().confState().voters().contains(pod.volumeId))
                        .max(Comparator.comparingLong(pod -> pod.slot.member().appliedIndex()))
                        .map(pod -> pod.slot.up().view().confState().voters())
                        .orElse(cluster().confState().voters());
        long intact =
                running.stream()
                        .filter(pod -> !pod.isInjured && known.contains(pod.volumeId))
                        .count();
        return !known.equals(cluster().confState().voters()) && 2 * intact <= known.size();
    }

    private void kubelet() {
        for (SimulatedPod pod : pods) {
            if (!isWanted(pod)) {
                unwantedAt[pod.slot.index()] = time.now();
            }
            pod.follow(isWanted(pod));
        }
        steps.look();
        wrongKeys.look();
        lasting.look();
        time.after(KUBELET_NANOS, this::kubelet);
    }

    /** Runs to the end, or throws the first {@link Violation}. */
    Totals run() {
        try {
            kubelet();
            await("the pods form a cluster", this::isSettled);
            Workload workload = new Workload(options, history);
            List<SimulatedClient> clients =
                    IntStream.range(0, 2)
                            .mapToObj(i ->
                                    new SimulatedClient(
                                            i, time, options, slots, workload, history, false))
                            .toList();
            clients.forEach(SimulatedClient::start);
            Nemesis nemesis = new Nemesis(time, options, slots, network, () -> {});
            nemesis.start();
            api.start();
            time.passUntil(time.now() + options.faultNanos());
            time.tell(() -> "no more faults");
            nemesis.stop();
            api.stop();
            clients.forEach(SimulatedClient::stop);
            boolean hasHealed = heal();
            for (int round = 0; round < ROUNDS && hasHealed; round++) {
                lasting.round();
                hasHealed = heal();
            }
            steps.count(hasHealed ? "healed" : "beyond repair");
            check(hasHealed);
            return new Totals(time.hash(), history.answered(), steps.counts());
        } finally {
            pods.forEach(pod -> pod.kill(SimulatedMember.End.POWER_LOSS));
        }
    }

    /** Pods that were deleted as voters must come back first, as the log tells an operator. */
    private boolean heal() {
        int wanted = api.voters;
        for (boolean keepsVoters : List.of(true, false)) {
            api.voters = wanted;
            long began = time.now();
            long[] settledAt = {began};
            await(
                    "the set heals",
                    () -> {
                        if (keepsVoters) {
                            // A promotion may still be committed after the faults.
                            api.voters = Math.max(api.voters, sizeForAllVoters());
                        }
                        settledAt[0] = isSettled() ? settledAt[0] : time.now();
                        return time.now() - settledAt[0] > SCRUB_NANOS
                                || !hasIntactMajorityWithout(null)
                                || (time.now() - began > HEAL_NANOS / 4
                                        && (wrongKeys.needsOperator() || hasLostLastChange()));
                    });
            if (!isSettled() || !hasIntactMajorityWithout(null)) {
                // The stewards must do no harm in this state either.
                time.passUntil(time.now() + RECENT_NANOS);
                return false;
            }
        }
        await(
                "leases have ended, and members have applied the same entries",
                () ->
                        isSettled()
                                && wantedPods()
                                        .allMatch(pod ->
                                                pod.slot.up().lessor().leases().isEmpty()
                                                        && pod.slot.up().member().appliedIndex()
                                                                == committed.lastIndex()));
        return true;
    }

    private int sizeForAllVoters() {
        List<Long> voters = cluster().confState().voters();
        return pods.stream()
                .filter(pod -> voters.contains(pod.volumeId))
                .mapToInt(pod -> pod.slot.index() + 1)
                .max()
                .orElse(0);
    }

    private Stream<SimulatedPod> wantedPods() {
        return pods.stream().filter(this::isWanted);
    }

    /**
     * Whether each pod runs an undamaged member of the right kind, and there is no other member.
     */
    private boolean isSettled() {
        return cluster().members().size() == api.voters + api.replicas
                && !wrongKeys.isRaised()
                && wantedPods()
                        .allMatch(pod -> {
                            ClusterMember member = cluster().members().get(pod.volumeId);
                            return member != null
                                    && member.isLearner() == pod.isReplica()
                                    && pod.slot.isUp()
                                    && pod.slot.isAwake()
                                    && !pod.isDeleted()
                                    && !pod.disk.hangs()
                                    && !pod.knowsOfDamage();
                        });
    }

    /** What an operator does about an alarm. It is repeated, because a proposal may be lost. */
    private void disarm() {
        if (time.now() < disarmAt) {
            return;
        }
        disarmAt = time.now() + SimulationOptions.SECOND;
        for (SimulatedPod pod : pods) {
            for (AlarmMember alarm :
                    pod.slot.isUp()
                            ? pod.slot.opened().alarms().active()
                            : List.<AlarmMember>of()) {
                pod.alarm(
                        AlarmRequest.AlarmAction.DEACTIVATE, alarm.getAlarm(), alarm.getMemberID());
            }
        }
    }

    private void await(String what, BooleanSupplier condition) {
        long limit = time.now() + HEAL_NANOS;
        while (!condition.getAsBoolean()) {
            disarm();
            if (time.now() > limit) {
                pods.forEach(pod -> time.tell(pod.slot::state));
                throw new Violation("liveness", "not within the limit: " + what);
            }
            time.passUntil(time.now() + KUBELET_NANOS);
        }
    }

    private void check(boolean hasHealed) {
        StoreModel model = new StoreModel(options.minTtlSeconds());
        new HistoryCheck(model, committed, history.operations()).check();
        if (hasHealed) {
            wantedPods().forEach(pod -> new MemberCheck(pod.slot, model).check());
        }
    }

    /** Whether a seed runs in a StatefulSet, unless its caller decides that. */
    static boolean isStatefulSet(long seed) {
        return seed % 3 != 0;
    }

    /**
     * Runs one seed, in a StatefulSet or on machines.
     *
     * @return the simulated time, in nanoseconds
     * @throws Violation the first one
     */
    public static long runSeed(long seed) {
        StewardSimulation simulation = new StewardSimulation(seed, isStatefulSet(seed), null);
        var _ = simulation.run();
        return simulation.time.now();
    }

    /** The first violation among {@code count} seeds, with its seed, or an empty string. */
    public static String firstViolation(long first, int count) {
        for (long seed = first; seed < first + count; seed++) {
            try {
                var _ = runSeed(seed);
            } catch (Violation e) {
                return "seed " + seed + ": " + e.getMessage();
            }
        }
        return "";
    }
}
