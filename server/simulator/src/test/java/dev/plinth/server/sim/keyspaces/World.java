package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.sim.CommittedLog;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedNetwork;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.StoreModel;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.backup.SimulatedBackups;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.steward.StewardAssembly;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The members of one run with their stores, and what is true about them now. */
final class World {
    /** Stands for the main store where a cluster ID chooses a store. */
    static final long MAIN = 0;

    /** Slots for members that join later. */
    private static final int SPARE_SLOTS = 2;

    final SimulationOptions options;
    final Plan plan;
    final Timeline time;
    final SimulatedMember[] machines;
    final SimulatedNetwork network;
    final CheckedStore main;
    final Wires wires;
    final SimulatedBackups backups;
    final Injuries injuries;
    final Promises promises = new Promises(this);
    final AccessCheck access = new AccessCheck(this);

    private final @Nullable Consumer<String> trace;
    private final Map<Integer, KeyspaceProcess> processes = new TreeMap<>();
    private final Map<Integer, MemberSupervisor> supervisors = new HashMap<>();
    private final Map<Integer, Long> shortDisks = new HashMap<>();
    private final Set<Integer> hungDisks = new HashSet<>();
    private final Map<Long, Tenant> tenants = new LinkedHashMap<>();
    private final Map<Path, Supplier<StoreModel>> snapshots = new HashMap<>();
    private final SortedMap<String, Integer> counts = new TreeMap<>();
    private Catalog catalog = Catalog.EMPTY;
    private long catalogSerial;
    private boolean isCalm;
    private int numbers = 1000;

    /**
     * @param trace receives the readable trace, with the logs of the keyspaces; null for none
     */
    World(SimulationOptions options, @Nullable Consumer<String> trace) {
        this.options = options;
        this.trace = trace;
        plan = Plan.of(options);
        time = new Timeline(trace);
        machines = new SimulatedMember[options.members() + SPARE_SLOTS];
        CommittedLog committed = new CommittedLog();
        SimulatedNetwork[] later = new SimulatedNetwork[1];
        for (int i = 0; i < machines.length; i++) {
            SimulatedMember machine =
                    new SimulatedMember(
                            i,
                            time,
                            options,
                            (index, url) -> plan.flags(options, index, url),
                            later,
                            committed,
                            log -> log);
            machine.onStart(
                    () -> processes.put(machine.index(), new KeyspaceProcess(this, machine)));
            machines[i] = machine;
            if (plan.replacesMember()) {
                supervisors.put(i, new MemberSupervisor(this, machine));
            }
        }
        network = new SimulatedNetwork(time, options, machines);
        later[0] = network;
        main = new CheckedStore(this, 0, machines, committed, this::emptyModel);
        wires = new Wires(this);
        backups =
                SimulatedBackups.withKeyspaces(
                        time, options, machines, committed, plan.hasBackup());
        injuries = new Injuries(this);
    }

    private StoreModel emptyModel() {
        return new StoreModel(options.minTtlSeconds());
    }

    /** A number that nothing else in this run has. */
    int nextNumber() {
        return ++numbers;
    }

    RandomGenerator newRandom() {
        return SimulationOptions.generator(options.seed(), nextNumber());
    }

    StewardAssembly newStewardship(SimulatedMember machine) {
        return new StewardAssembly(
                machine.config(), null, machine.clock(), newRandom(), log(machine));
    }

    /** Ends the time of the faults. */
    void calm() {
        isCalm = true;
        wires.heal();
        backups.calm();
    }

    boolean isCalm() {
        return isCalm;
    }

    /** Counts what has happened, to show that a run has done real work. */
    void count(String what) {
        counts.merge(what, 1, Integer::sum);
    }

    SortedMap<String, Integer> counts() {
        return counts;
    }

    /** Ends the run from the timeline, because the code under test catches every exception. */
    void fail(Violation violation) {
        time.after(
                0,
                () -> {
                    throw violation;
                });
    }

    Log log(SimulatedMember machine) {
        Consumer<String> lines = trace;
        if (lines == null) {
            return QuietLog.create();
        }
        OutputStream target =
                new ByteArrayOutputStream() {
                    @Override
                    public synchronized void write(byte[] bytes, int offset, int length) {
                        String line =
                                new String(bytes, offset, length, StandardCharsets.UTF_8).strip();
                        lines.accept(
                                "%12.6f  member %d: %s"
                                        .formatted(time.now() / 1e9, machine.index(), line));
                    }
                };
        return new Log(
                new LogSink(
                        InstantSource.fixed(Instant.EPOCH),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.INFO, LogSink.Format.JSON, List.of(target))),
                "");
    }

    // --- members ---

    /** The members that exist, running or not. */
    List<SimulatedMember> present() {
        return Arrays.stream(machines).filter(SimulatedMember::isEnrolled).toList();
    }

    /** The members as of the last entry that any of them has applied. */
    ClusterView members() {
        return main.committed.quorums().newest();
    }

    /** Null while the member is down. */
    @Nullable KeyspaceProcess process(SimulatedMember machine) {
        return machine.isUp() ? processes.get(machine.index()) : null;
    }

    /** Null unless the steward may replace members in this run. */
    @Nullable MemberSupervisor supervisor(SimulatedMember machine) {
        return supervisors.get(machine.index());
    }

    /**
     * Lets other programs take most of a member's disk.
     *
     * @param freeBytes what they leave; null when they are gone
     */
    void shortenDisk(SimulatedMember machine, @Nullable Long freeBytes) {
        time.tell(() ->
                "member %d: free on its disk: %s"
                        .formatted(machine.index(), freeBytes == null ? "all" : freeBytes));
        shortDisks.compute(machine.index(), (_, _) -> freeBytes);
    }

    /** Null unless the disk is short. */
    @Nullable Long freeBytes(SimulatedMember machine) {
        return shortDisks.get(machine.index());
    }

    /** Keeps all replicas on a member from writing their logs, or lets them go on. */
    void setDiskHung(SimulatedMember machine, boolean isHung) {
        time.tell(() ->
                "member %d: its disk %s".formatted(machine.index(), isHung ? "hangs" : "works"));
        var _ = isHung ? hungDisks.add(machine.index()) : hungDisks.remove(machine.index());
    }

    boolean isDiskHung(SimulatedMember machine) {
        return hungDisks.contains(machine.index());
    }

    List<KeyspaceProcess> processes() {
        return processes.values().stream().filter(process -> process.machine.isUp()).toList();
    }

    @Nullable SimulatedMember machineAt(String peerUrl) {
        return present().stream()
                .filter(machine ->
                        ListenUrl.texts(machine.config().cluster().advertisePeer())
                                .contains(peerUrl))
                .findAny()
                .orElse(null);
    }

    @Nullable SimulatedMember machineOf(long memberId) {
        return present().stream()
                .filter(machine -> machine.memberId() == memberId)
                .findAny()
                .orElse(null);
    }

    // --- keyspaces ---

    /** The newest catalog that any member has had. */
    Catalog catalog() {
        processes.values().forEach(process -> saw(process.catalog()));
        return catalog;
    }

    void saw(CatalogStore store) {
        if (store.serial() <= catalogSerial) {
            return;
        }
        Catalog before = catalog;
        catalogSerial = store.serial();
        catalog = store.catalog();
        for (Keyspace now : catalog.keyspaces()) {
            if (!now.equals(before.byClusterId(now.clusterId()))) {
                time.tell(() ->
                        "catalog: %s is %s until %d, assignments %s"
                                .formatted(
                                        tenant(now.clusterId()),
                                        now.state(),
                                        now.keepUntilMillis(),
                                        new TreeMap<>(now.assignments())
                                                .values().stream()
                                                        .map(Long::toHexString)
                                                        .toList()));
            }
        }
        promises.check(catalog);
        access.changed(catalog);
    }

    List<Keyspace> keyspaces(Keyspace.State state) {
        return catalog().keyspaces().stream().filter(each -> each.state() == state).toList();
    }

    List<Tenant> active() {
        return keyspaces(Keyspace.State.ACTIVE).stream()
                .map(each -> tenant(each.clusterId()))
                .toList();
    }

    /** All that a member has ever begun to found. */
    Collection<Tenant> tenants() {
        return tenants.values();
    }

    Tenant tenant(long clusterId) {
        return Objects.requireNonNull(tenants.get(clusterId));
    }

    /** Notes what a file with a snapshot contains. */
    void saved(Path snapshot, Supplier<StoreModel> content) {
        snapshots.put(snapshot, content);
    }

    void founding(Keyspace keyspace, @Nullable Path snapshot) {
        Supplier<StoreModel> content =
                snapshot == null
                        ? this::emptyModel
                        : Objects.requireNonNull(snapshots.get(snapshot));
        tenants.put(keyspace.clusterId(), new Tenant(this, keyspace, tenants.size() + 1, content));
    }
}
