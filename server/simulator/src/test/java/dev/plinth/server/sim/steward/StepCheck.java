package dev.plinth.server.sim.steward;

import dev.plinth.raft.Entry;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.sim.LogRecord;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Checks each step of a steward against the truth: the committed membership, the members' logs, and
 * the state in which each pod really was when that steward last asked it. A fault after that moment
 * is not the steward's.
 */
final class StepCheck {
    /**
     * A pod at one moment.
     *
     * @param runningId 0 if it runs no member
     * @param isHung whether its disk has hung for so long that a steward must have noticed
     * @param volumeId 0 if its volume is empty
     */
    record Sighting(long at, long runningId, boolean isDamaged, boolean isHung, long volumeId) {
        static final Sighting NONE = new Sighting(0, 0, false, false, -1);
    }

    /** A steward's proof that a disk works must be younger than this. */
    static final long HUNG_NANOS = 10 * SimulationOptions.SECOND;

    /** Nobody may act on older news. */
    private static final long SIGHTING_NANOS_MAX = 7 * SimulationOptions.SECOND;

    private record Look(int from, int at) {}

    /**
     * A change that a pod's process has begun.
     *
     * @param deadline by the pod's clock. The steward then gives up, a moment before its member
     */
    private record Change(int epoch, long deadline) {
        boolean isOver(SimulatedPod by) {
            return by.epoch() != epoch || by.slot.clock().monotonicNanos() - deadline > 0;
        }
    }

    /** A removal that was proposed, and the members on which its steward has relied. */
    private record Removal(
            long id, List<SimulatedPod> witnesses, List<LogRecord> logs, Entry committed) {}

    private final StewardSimulation world;
    private final Map<Look, Sighting> sightings = new HashMap<>();
    private final Map<SimulatedPod, Change> changing = new LinkedHashMap<>();
    private final Set<Long> startedIds = new HashSet<>();
    private final List<Removal> removals = new ArrayList<>();
    private final SortedMap<String, Integer> counts = new TreeMap<>();

    StepCheck(StewardSimulation world) {
        this.world = world;
    }

    /** How often each kind of step was taken. */
    SortedMap<String, Integer> counts() {
        return counts;
    }

    void count(String kind) {
        counts.merge(kind, 1, Integer::sum);
    }

    /** Throws outside of the present call, whose future would swallow it. */
    void violated(String property, String detail) {
        world.time.after(
                0,
                () -> {
                    throw new Violation(property, detail);
                });
    }

    Sighting truthOf(SimulatedPod pod) {
        boolean isUp = pod.slot.isUp();
        return new Sighting(
                world.time.now(),
                isUp ? pod.slot.memberId() : 0,
                isUp && pod.knowsOfDamage(),
                pod.disk.hungNanos() >= HUNG_NANOS,
                pod.volumeId);
    }

    void sees(SimulatedPod from, SimulatedPod at, Sighting sighting) {
        sightings.put(new Look(from.slot.index(), at.slot.index()), sighting);
    }

    private Sighting seen(SimulatedPod by, ClusterMember member) {
        SimulatedPod at = world.podAt(member.peerUrls().getFirst());
        Sighting last =
                at == by
                        ? truthOf(by)
                        : sightings.getOrDefault(
                                new Look(by.slot.index(), at.slot.index()), Sighting.NONE);
        return world.time.now() - last.at() <= SIGHTING_NANOS_MAX ? last : Sighting.NONE;
    }

    private List<ClusterMember> votersExcept(long id) {
        return world.cluster().list().stream()
                .filter(each -> !each.isLearner() && each.id() != id)
                .toList();
    }

    /** The voters that a pod has seen running. Its own damage may be younger than its survey. */
    private List<SimulatedPod> able(
            SimulatedPod by, List<ClusterMember> voters, boolean mustBeIntact) {
        return voters.stream()
                .filter(voter -> seen(by, voter).runningId() == voter.id())
                .filter(voter ->
                        !mustBeIntact
                                || voter.id() == by.slot.memberId()
                                || !seen(by, voter).isDamaged())
                .map(voter -> world.podAt(voter.peerUrls().getFirst()))
                .toList();
    }

    /**
     * The voters that a step can rely on to store entries and, if asked, to have the right keys.
     */
    private List<SimulatedPod> standIns(
            SimulatedPod by, List<ClusterMember> voters, boolean needsKeys) {
        // A member that lacks entries is in no quorum, so nothing is lost if it goes.
        return standIns(by, voters, needsKeys, by.slot.record().isDurable(world.committed.last()));
    }

    private List<SimulatedPod> standIns(
            SimulatedPod by, List<ClusterMember> voters, boolean needsKeys, boolean needsDisks) {
        return able(
                by,
                voters.stream()
                        .filter(voter -> !(needsDisks && seen(by, voter).isHung()))
                        .filter(voter ->
                                !(needsKeys && world.wrongKeys.isKnownWrong(by, voter.id())))
                        .toList(),
                true);
    }

    private void removes(SimulatedPod by, long id) {
        ClusterMember member = world.cluster().members().get(id);
        if (member == null) {
            return;
        }
        SimulatedPod pod = world.podAt(member.peerUrls().getFirst());
        Sighting seen = seen(by, member);
        boolean isLost = !seen.equals(Sighting.NONE) && seen.volumeId() != id;
        if (!isLost && pod.volumeId == id && !pod.isInjured && !world.wasUnwanted(pod)) {
            violated(
                    "removal",
                    by.name + " removes " + pod.name + ", which has its data and should stay");
        }
        List<ClusterMember> left = votersExcept(id);
        List<SimulatedPod> able = isLost ? able(by, left, false) : standIns(by, left, true);
        if (2 * able.size() <= left.size()) {
            violated(
                    "quorum",
                    "%s removes %s, and has seen %s of %s other voters able to stand in"
                            .formatted(by.name, pod.name, able.size(), left.size()));
        }
        if (!member.isLearner() && !isLost) {
            removals.add(
                    new Removal(
                            id,
                            able,
                            able.stream().map(each -> each.slot.record()).toList(),
                            world.committed.last()));
        }
    }

    /** Checks what has been committed. Call this often. */
    void look() {
        ClusterView cluster = world.cluster();
        for (Removal removal : List.copyOf(removals)) {
            if (cluster.removedIds().contains(removal.id())) {
                removals.remove(removal);
                if (removal.logs().stream().noneMatch(log -> log.isDurable(removal.committed()))) {
                    violated(
                            "last copy",
                            "no intact voter has entry "
                                    + removal.committed().index()
                                    + " after a removal");
                }
            }
        }
        for (ClusterMember voter : votersExcept(0)) {
            if (world.podAt(voter.peerUrls().getFirst()).isReplica()) {
                violated("replica", voter.peerUrls() + " has a vote");
            }
        }
    }

    void defragments(SimulatedPod pod) {
        count("defragment");
        requireOwnDisk(pod, "defragment");
    }

    /**
     * A member passes reads without its disk, but must not act. One that is alone writes no probe.
     */
    private void requireOwnDisk(SimulatedPod pod, String kind) {
        if (truthOf(pod).isHung() && pod.slot.up().view().members().size() > 1) {
            violated(
                    "own disk", pod.name + " takes the step \"" + kind + "\" while its disk hangs");
        }
    }

    /** A damaged member stops for its repair. */
    void restarts(SimulatedPod pod) {
        count("restart");
        requireSpare(pod, "restarts", true);
    }

    /** A deleted pod stops. It need not wait if that cannot keep a quorum. */
    void stops(SimulatedPod pod) {
        count("stop");
        List<ClusterMember> voters = votersExcept(0);
        boolean isVoter = votersExcept(pod.volumeId).size() < voters.size();
        // A pod stops after a long time without a leader, and may be elected just as it does.
        boolean leads = pod.slot.isLeader() && pod.hasSeenLeader;
        if (isVoter
                && voters.size() > 2
                && (leads || world.lasting.isActive())
                && !world.wasUnwanted(pod)
                && world.api.wasUp()
                && 2 * able(pod, voters, false).size() > voters.size()) {
            requireSpare(pod, "stops", false);
        }
    }

    private void requireSpare(SimulatedPod pod, String verb, boolean needsKeys) {
        List<ClusterMember> others = votersExcept(pod.volumeId);
        // A member that is cut off cannot know of the last change, so one voter more or less is
        // fine.
        boolean isUpToDate = pod.slot.up().view().confState().equals(world.cluster().confState());
        int voters = votersExcept(0).size();
        // A learner is in no quorum either, so its absence needs nobody's disk.
        List<SimulatedPod> able =
                others.size() == voters
                        ? standIns(pod, others, needsKeys, /* needsDisks= */ false)
                        : standIns(pod, others, needsKeys);
        if (isUpToDate && 2 * able.size() <= voters) {
            violated(
                    "quorum", pod.name + " " + verb + " although the others are no sound majority");
        }
    }

    /** A pod gives up its files, and starts as a new member. */
    void replacesFiles(SimulatedPod pod, ClusterPlan plan) {
        boolean isFounding = plan.existingMembers().isEmpty();
        count(isFounding ? "found" : pod.isInjured ? "repair" : "join");
        if (isFounding && world.isStatefulSet && !world.cluster().members().isEmpty()) {
            violated("one cluster", pod.name + " founds a second cluster");
        }
        if (world.cluster().members().containsKey(pod.volumeId)) {
            violated("last copy", pod.name + " gives up the files of a member");
        }
        if (!startedIds.add(plan.identity().memberId()) && !isFounding) {
            violated("new id", pod.name + " starts with an id that was used before");
        }
    }

    /** Two stewards that see each other never change the cluster at the same time. */
    private <T> CompletionStage<T> change(
            SimulatedPod by, String kind, Supplier<CompletionStage<T>> call) {
        count(kind);
        if (!kind.equals("hand over")) {
            requireOwnDisk(by, kind);
        }
        world.time.tell(() -> by.name + ": " + kind);
        changing.entrySet().removeIf(each -> each.getValue().isOver(each.getKey()));
        for (SimulatedPod other : changing.keySet()) {
            if (other == by || (knows(by, other) && knows(other, by))) {
                violated("one at a time", by.name + " begins a change during one of " + other.name);
            }
        }
        long timeoutNanos = by.slot.config().raft().requestTimeoutNanos();
        Change begun = new Change(by.epoch(), by.slot.clock().monotonicNanos() + timeoutNanos);
        changing.put(by, begun);
        CompletableFuture<T> result = call.get().toCompletableFuture();
        var _ = result.whenComplete((_, _) -> changing.remove(by, begun));
        return result;
    }

    private boolean knows(SimulatedPod by, SimulatedPod other) {
        ClusterMember member = by.slot.up().view().members().get(other.volumeId);
        return member != null && seen(by, member).runningId() == member.id();
    }

    /** The calls of a pod's steward, checked. */
    ClusterCalls around(SimulatedPod by, ClusterCalls calls) {
        return new ClusterCalls() {
            @Override
            public CompletionStage<AddResult> add(List<String> peerUrls, boolean isLearner) {
                throw new Violation("new id", "each pod chooses its own");
            }

            @Override
            public CompletionStage<AddResult> addLearner(long id, List<String> peerUrls) {
                return change(by, "add", () -> calls.addLearner(id, peerUrls));
            }

            @Override
            public CompletionStage<List<ClusterMember>> remove(long id) {
                removes(by, id);
                ClusterMember member = world.cluster().members().get(id);
                if (member != null) {
                    world.lasting.removing(by, world.podAt(member.peerUrls().getFirst()));
                }
                CompletionStage<List<ClusterMember>> result =
                        change(by, "remove", () -> calls.remove(id));
                if (member != null) {
                    var _ =
                            result.thenRun(() ->
                                    world.api.removedForRepair(
                                            by, world.podAt(member.peerUrls().getFirst())));
                    var _ = result.thenRun(() -> world.lasting.removed(by));
                }
                return result;
            }

            @Override
            public CompletionStage<List<ClusterMember>> update(long id, List<String> peerUrls) {
                throw new Violation("step", "no steward changes a URL");
            }

            @Override
            public CompletionStage<List<ClusterMember>> promote(long id, String token) {
                throw new Violation("step", "no steward has a token");
            }

            @Override
            public CompletionStage<List<ClusterMember>> promoteAsLeader(long id) {
                requireIntact(by, id, "promotes");
                return change(by, "promote", () -> calls.promoteAsLeader(id));
            }

            @Override
            public CompletionStage<List<ClusterMember>> promoteSelf() {
                return change(by, "promote self", calls::promoteSelf);
            }

            @Override
            public CompletionStage<Void> transferLeadership(long target) {
                requireIntact(by, target, "hands over to");
                return change(by, "hand over", () -> calls.transferLeadership(target));
            }
        };
    }

    private void requireIntact(SimulatedPod by, long id, String verb) {
        ClusterMember member = world.cluster().members().get(id);
        if (member != null && standIns(by, List.of(member), true).isEmpty()) {
            violated(
                    "quorum",
                    "%s %s %s, which is not sound".formatted(by.name, verb, member.peerUrls()));
        }
    }
}
