package dev.plinth.server.sim.steward;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.apply.AlarmStore;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Gives a settled, idle cluster one fault that lasts, and then a reason for the stewards to act.
 * Nothing else is wrong meanwhile, so the checks can demand more than under the nemeses: the
 * stewards must make progress where they can, and say why they wait where they cannot.
 */
final class LastingFaults {
    private static final long SECOND = SimulationOptions.SECOND;
    private static final long ROUND_NANOS = 35 * SECOND;

    /** Nothing that the stewards can settle, or explain, may take longer. */
    private static final long PATIENCE_NANOS = 18 * SECOND;

    /** Voters defragment one after the other, so each beyond the third adds its turn. */
    private static final long TURN_NANOS = 4 * SECOND;

    private static final int MISSED_BURSTS = 12;
    private static final int BURST_ENTRIES = 20;

    private enum Fault {
        HUNG_DISK,
        DISK_HANGS_DURING_REMOVAL,
        HELPER_FAILS_AFTER_REMOVAL,
        WRONG_KEYS,
        WRONG_KEYS_OF_NOBODY,
        DEAD_LEARNER,
        FULL_WITHOUT_A_VOTER
    }

    private final StewardSimulation world;
    private final Timeline time;
    private final RandomGenerator random;

    /** Since when each condition has held that must not last. */
    private final Map<String, Long> since = new HashMap<>();

    private @Nullable Fault fault;

    LastingFaults(StewardSimulation world) {
        this.world = world;
        this.time = world.time;
        this.random = SimulationOptions.generator(world.options.seed(), 602);
    }

    boolean isActive() {
        return fault != null;
    }

    /** Runs one round. The cluster may need to heal afterwards. */
    void round() {
        List<SimulatedPod> voters = new ArrayList<>(voters().toList());
        Collections.shuffle(voters, random);
        if (random.nextBoolean()) {
            voters.sort(Comparator.comparing(pod -> !pod.slot.isLeader()));
        }
        SimulatedPod learner =
                world.pods.stream()
                        .filter(pod -> pod.isReplica() && pod.slot.isUp())
                        .findAny()
                        .orElse(null);
        List<Fault> possible =
                Stream.of(Fault.values())
                        .flatMap(each ->
                                Collections.nCopies(
                                        weight(each, voters.size(), learner != null), each)
                                        .stream())
                        .toList();
        if (possible.isEmpty()) {
            return;
        }
        Fault chosen = possible.get(random.nextInt(possible.size()));
        fault = chosen;
        time.tell(() -> "lasting fault: " + chosen);
        world.steps.count(chosen.name().toLowerCase(Locale.ROOT).replace('_', ' '));
        SimulatedPod first = voters.getFirst();
        // A sync that hangs holds up this method, so all that follows is planned beforehand.
        switch (chosen) {
            case HUNG_DISK -> {
                world.api.hang(first, ROUND_NANOS);
                time.after(StepCheck.HUNG_NANOS, () -> provoke(voters.get(1)));
            }
            case DISK_HANGS_DURING_REMOVAL, HELPER_FAILS_AFTER_REMOVAL ->
                    // A voter counts as injured even if no page that it uses was hit.
                    voters.stream()
                            .filter(world::hasIntactMajorityWithout)
                            .findFirst()
                            .ifPresent(world.api::damage);
            case WRONG_KEYS, WRONG_KEYS_OF_NOBODY -> {
                world.wrongKeys.strike(first, chosen == Fault.WRONG_KEYS);
                SimulatedPod other = voters.get(random.nextInt(4) == 0 ? 0 : 1);
                time.after(random.nextLong(SECOND, 5 * SECOND), () -> provoke(other));
            }
            case DEAD_LEARNER -> fillAndKill(Objects.requireNonNull(learner), first);
            case FULL_WITHOUT_A_VOTER -> fillWithout(first, voters.get(1));
        }
        time.after(
                ROUND_NANOS,
                () -> {
                    fault = null;
                    since.clear();
                    world.pods.forEach(pod -> pod.giveRoom(false));
                });
        time.passUntil(time.now() + ROUND_NANOS);
    }

    /**
     * Few runs have a learner, and only on machines does a removed member depend on its helper. So
     * these runs prefer the faults that the others cannot have.
     */
    private int weight(Fault kind, int voters, boolean hasLearner) {
        if (voters < 3 && kind != Fault.DEAD_LEARNER) {
            return 0;
        }
        return switch (kind) {
            case DEAD_LEARNER -> hasLearner ? 3 : 0;
            case DISK_HANGS_DURING_REMOVAL -> world.isStatefulSet ? 1 : 3;
            case HELPER_FAILS_AFTER_REMOVAL -> world.isStatefulSet ? 0 : 2;
            case HUNG_DISK, WRONG_KEYS, WRONG_KEYS_OF_NOBODY, FULL_WITHOUT_A_VOTER -> 1;
        };
    }

    private Stream<SimulatedPod> voters() {
        List<Long> ids = world.cluster().confState().voters();
        return world.pods.stream().filter(pod -> pod.slot.isUp() && ids.contains(pod.volumeId));
    }

    private void provoke(SimulatedPod pod) {
        if (!pod.slot.isUp() || !world.hasIntactMajorityWithout(pod)) {
            return;
        }
        switch (random.nextInt(world.isStatefulSet ? 5 : 3)) {
            case 2 -> leaveBehind(pod);
            case 3 -> pod.delete();
            case 4 -> pod.loseVolume();
            default -> world.api.damage(pod);
        }
    }

    /** The pod misses so many entries that it mostly needs a snapshot. */
    private void leaveBehind(SimulatedPod pod) {
        pod.stayDown(8 * SECOND);
        for (int i = 0; i < MISSED_BURSTS; i++) {
            time.after(
                    3 * SECOND + i * SECOND / 4,
                    () ->
                            voters().limit(1)
                                    .forEach(writer -> {
                                        for (int entry = 0; entry < BURST_ENTRIES; entry++) {
                                            writer.alarm(
                                                    AlarmRequest.AlarmAction.GET,
                                                    AlarmType.NONE,
                                                    0);
                                        }
                                    }));
        }
    }

    private void fillAndKill(SimulatedPod learner, SimulatedPod voter) {
        world.pods.forEach(pod -> pod.giveRoom(true));
        learner.stayDown(ROUND_NANOS);
        voter.alarm(AlarmRequest.AlarmAction.ACTIVATE, AlarmType.NOSPACE, learner.volumeId);
    }

    /** One voter stops or hangs. The others must defragment and lift the alarm without it. */
    private void fillWithout(SimulatedPod absent, SimulatedPod other) {
        world.pods.forEach(SimulatedPod::fill);
        long fullId = random.nextBoolean() ? absent.volumeId : other.volumeId;
        time.after(
                StepCheck.HUNG_NANOS / 2,
                () -> other.alarm(AlarmRequest.AlarmAction.ACTIVATE, AlarmType.NOSPACE, fullId));
        if (random.nextBoolean()) {
            absent.stayDown(ROUND_NANOS);
        } else {
            world.api.hang(absent, ROUND_NANOS);
        }
    }

    /** A steward is about to propose the removal of a pod's member. */
    void removing(SimulatedPod helper, SimulatedPod removed) {
        if (fault != Fault.DISK_HANGS_DURING_REMOVAL) {
            return;
        }
        long nanos = random.nextLong(10 * SECOND, 80 * SECOND);
        // The removal only waits in the log if the leader stays, and reads then pass without it.
        boolean sparesLeader = random.nextInt(4) != 0;
        voters().filter(pod ->
                        pod != removed && !(sparesLeader ? pod.slot.isLeader() : pod == helper))
                .limit(world.cluster().confState().voters().size() / 2)
                .forEach(pod -> world.api.hang(pod, nanos));
        if (random.nextInt(4) != 0) {
            time.after(0, () -> removed.stayDown(random.nextLong(30 * SECOND)));
        }
    }

    /** A steward has removed a member, and has not added it again yet. */
    void removed(SimulatedPod helper) {
        if (fault == Fault.HELPER_FAILS_AFTER_REMOVAL) {
            // This outlasts the time for which a member asks for its repair.
            long nanos = random.nextLong(20 * SECOND, 60 * SECOND);
            time.after(0, () -> helper.stayDown(nanos));
        }
    }

    /** Checks that nothing lasts that should end. Call this often. */
    void look() {
        if (fault == null) {
            return;
        }
        long working = voters().filter(pod -> !pod.isInjured && !pod.disk.hangs()).count();
        int voterCount = world.cluster().confState().voters().size();
        boolean isWhole = working == voterCount;
        for (SimulatedPod pod : world.pods) {
            AlarmStore alarms = pod.slot.isUp() ? pod.slot.opened().alarms() : null;
            mustEnd(
                    "leader",
                    pod.name + " leads although the alarm names it",
                    alarms != null
                            && pod.slot.isLeader()
                            && alarms.isActive(AlarmType.CORRUPT, pod.slot.memberId())
                            && voters().anyMatch(other -> other != pod && !other.isInjured));
            mustEnd(
                    "silence",
                    pod.name + " neither repairs its files nor says why",
                    alarms != null && pod.knowsOfDamage() && !pod.saysWhyItWaits());
            mustEnd(
                    "liveness",
                    pod.name + " keeps NOSPACE although a majority of the voters can make room",
                    alarms != null
                            && !pod.isInjured
                            && !pod.disk.hangs()
                            && 2 * working > voterCount
                            && alarms.isActive(AlarmType.NOSPACE));
        }
        mustEnd(
                "liveness",
                "nobody leads although all voters are up",
                isWhole && world.pods.stream().noneMatch(pod -> pod.slot.isLeader()));
    }

    private long patienceNanos() {
        int voters = world.cluster().confState().voters().size();
        int moreTurns = fault == Fault.FULL_WITHOUT_A_VOTER ? Math.max(0, voters - 3) : 0;
        return PATIENCE_NANOS + moreTurns * TURN_NANOS;
    }

    private void mustEnd(String property, String condition, boolean holds) {
        if (!holds) {
            since.remove(condition);
        } else if (time.now() - since.computeIfAbsent(condition, _ -> time.now())
                > patienceNanos()) {
            throw new Violation(property, condition);
        }
    }
}
