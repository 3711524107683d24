package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.sim.CommittedLog;
import dev.plinth.server.sim.LogRecord;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.StoreModel;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** One keyspace's raft group, from the making of its first files to the end of the run. */
final class Tenant {
    final String name;
    final long clusterId;
    final CheckedStore store;

    private final World world;
    private final ReplicaSlot[] slots;

    // By replica ID.
    private final Map<Long, LogRecord> records = new HashMap<>();
    private final Set<Long> ran = new HashSet<>();
    private final Set<Long> madeAgain = new HashSet<>();
    private final Set<Long> damaged = new HashSet<>();

    private int repairsUnderWay;

    Tenant(World world, Keyspace keyspace, int number, Supplier<StoreModel> initial) {
        this.world = world;
        name = keyspace.name();
        clusterId = keyspace.clusterId();
        slots = new ReplicaSlot[world.machines.length];
        Arrays.setAll(slots, i -> new ReplicaSlot(world, this, world.machines[i]));
        store = new CheckedStore(world, number, slots, new CommittedLog(), initial);
        store.start(this::isActive);
    }

    ReplicaSlot slot(SimulatedMember machine) {
        return slots[machine.index()];
    }

    List<ReplicaSlot> present() {
        return world.present().stream().map(this::slot).toList();
    }

    boolean isActive() {
        Keyspace keyspace = world.catalog().byClusterId(clusterId);
        return keyspace != null && keyspace.state() == Keyspace.State.ACTIVE;
    }

    // --- files ---

    /** A member begins to make files for a replica ID. */
    void making(long replicaId) {
        if (ran.contains(replicaId)) {
            madeAgain.add(replicaId);
        }
    }

    /** Returns the record of the log of a replica that starts. */
    LogRecord starting(long replicaId) {
        if (madeAgain.contains(replicaId)) {
            world.fail(
                    new Violation(
                            "identity",
                            "replica %x of %s runs on a second set of files"
                                    .formatted(replicaId, this)));
        }
        ran.add(replicaId);
        LogRecord record =
                records.computeIfAbsent(replicaId, _ -> new LogRecord(world.time, store.committed));
        store.committed.quorums().has(replicaId, record);
        return record;
    }

    boolean hasRun() {
        return !ran.isEmpty();
    }

    void damaged(long replicaId) {
        damaged.add(replicaId);
    }

    boolean isDamaged(long replicaId) {
        return damaged.contains(replicaId);
    }

    void repairs(int more) {
        repairsUnderWay += more;
    }

    // --- the group ---

    /**
     * Whether each member serves it from its assignment, and all know exactly the cluster's
     * members.
     */
    boolean isWhole() {
        Keyspace keyspace = world.catalog().byClusterId(clusterId);
        if (keyspace == null
                || repairsUnderWay > 0
                || present().size() != world.members().members().size()) {
            return false;
        }
        // An undelete goes by these.
        if (!keyspace.assignments().keySet().equals(world.members().members().keySet())
                || !keyspace.lifecycle()
                        .unconfirmed()
                        .equals(Set.copyOf(world.members().confState().learners()))) {
            return false;
        }
        Map<Long, Boolean> wanted = new HashMap<>();
        for (ClusterMember member : world.members().list()) {
            wanted.put(keyspace.assignments().getOrDefault(member.id(), 0L), member.isLearner());
        }
        return present().stream()
                .allMatch(slot ->
                        slot.isUp()
                                && wanted.containsKey(slot.member().memberId())
                                && wanted.equals(
                                        slot.member().members().stream()
                                                .collect(
                                                        Collectors.toMap(
                                                                ClusterMember::id,
                                                                ClusterMember::isLearner))));
    }

    /** Whether the others can fill a replica again: nothing survives the loss of a majority. */
    boolean canLoseReplica() {
        return isWhole()
                && world.catalog().leavingMembers().isEmpty()
                && world.members().confState().voters().size() >= 3
                && !world.injuries.endanger(this);
    }

    /** Whether each replica has the quota that the catalog gives. */
    boolean followsQuota() {
        long quota = Objects.requireNonNull(world.catalog().byClusterId(clusterId)).quotaBytes();
        return present().stream()
                .allMatch(slot ->
                        slot.isUp()
                                && slot.opened().quota().limitBytes()
                                        == (quota == 0 ? BackendQuota.DEFAULT_BYTES : quota));
    }

    /** Whether the catalog and all replicas have the default quota. */
    boolean hasDefaultQuota() {
        Keyspace keyspace = world.catalog().byClusterId(clusterId);
        return keyspace != null && keyspace.quotaBytes() == 0 && followsQuota();
    }

    boolean isQuiescent() {
        return present().stream()
                .allMatch(slot ->
                        slot.isUp()
                                && slot.member().leaderId() != 0
                                && slot.opened().consensus().raftLoop().isQuiescent());
    }

    @Override
    public String toString() {
        return name + "." + MemberIds.text(clusterId);
    }
}
