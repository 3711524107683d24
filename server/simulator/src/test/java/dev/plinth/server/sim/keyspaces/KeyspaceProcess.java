package dev.plinth.server.sim.keyspaces;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.admin.KeyspaceAdmin;
import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.keyspaces.controller.ControllerState;
import dev.plinth.keyspaces.controller.MemberCatalog;
import dev.plinth.keyspaces.controller.PendingCreations;
import dev.plinth.keyspaces.controller.ReplicaController;
import dev.plinth.keyspaces.links.Links;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.keyspaces.membership.MembershipController;
import dev.plinth.keyspaces.replica.MemberReplicas;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.replica.ReplicaContext;
import dev.plinth.keyspaces.replica.ReplicaNetwork;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.versions.ClusterVersionMonitor;
import dev.plinth.server.replication.versions.MemberVersionPoller;
import dev.plinth.server.sim.SeededRandom;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedNetwork;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.backup.KeyspaceBackups;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.threads.CallThreads;
import dev.plinth.steward.StewardAssembly;
import dev.plinth.walio.io.sim.PowerLossException;
import dev.plinth.walio.io.sim.SimulatedDisk;
import io.grpc.MethodDescriptor;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * What one process of a member runs for its keyspaces, wired as in {@code MemberKeyspaces} and
 * {@code RunningKeyspaces}, with its steward and its backups. Sockets, threads and the front end
 * are missing.
 */
final class KeyspaceProcess {
    private static final Path ROOT = Path.of("/");
    private static final long FILE_WORK_NANOS_MAX = 30 * SimulationOptions.MILLI;
    private static final long VERSION_NANOS = 100 * SimulationOptions.MILLI;
    private static final int PARALLELISM = 2;

    /** The parts that start with the first keyspace. */
    record Parts(
            Links links,
            MemberReplicas replicas,
            KeyspaceControl control,
            MembershipController members) {}

    final World world;
    final SimulatedMember machine;
    final RandomGenerator random;
    final SimulatedDisk disk;

    /** Those of the main store. */
    final CallThreads threads;

    private final int life;
    private final WholeMember member;
    private final MemberContext around;
    private final MemberCatalog catalog;
    private final ControllerState view;
    private final Queue<Runnable> linkTasks = new ArrayDeque<>();
    private final Map<Long, LocalClient> clients = new HashMap<>();
    private final @Nullable ProcessSteward steward;
    private final @Nullable KeyspaceBackups backups;
    private @Nullable Parts parts;

    KeyspaceProcess(World world, SimulatedMember machine) {
        this.world = world;
        this.machine = machine;
        random = world.newRandom();
        disk = machine.disk();
        life = machine.life();
        member = machine.up();
        MemberContext main = member.opened().context();
        around =
                new MemberContext(
                        main.config(),
                        main.dir(),
                        disk,
                        main.clock(),
                        main.metrics(),
                        world.log(machine));
        threads = new SimulatedThreads(this, (_, _) -> {}).calls();
        steward = world.plan.hasSteward() ? new ProcessSteward(this, assembly()) : null;
        backups =
                world.plan.hasBackup()
                        ? world.backups.ofKeyspaces(
                                machine, (nanos, task) -> after(nanos, task::run))
                        : null;
        member.keepUp(
                this::startAgain,
                steward == null
                        ? () -> CompletableFuture.completedStage(Set.of())
                        : steward::fitToLead);
        MemberVersionPoller releases =
                new MemberVersionPoller(
                        member.member(),
                        _ -> member.member().serverVersion(),
                        threads.background(),
                        around.clock(),
                        around.log());
        agreeOnVersion(
                releases, new ClusterVersionMonitor(member.member(), releases, around.log()));
        try {
            catalog = MemberCatalog.open(member.opened());
        } catch (StartException e) {
            throw new Violation("start", e);
        }
        view = catalog.newControllerState();
        member.opened().parts().onClose("keyspaces", this::close);
        if (catalog.needsController() || disk.exists(around.dir().root().resolve("keyspaces"))) {
            var _ = parts();
        } else {
            catalog.events().wakeWith(() -> after(0, this::startIfNeeded));
        }
    }

    private StewardAssembly assembly() {
        MemberSupervisor supervisor = world.supervisor(machine);
        return supervisor == null ? world.newStewardship(machine) : supervisor.assembly();
    }

    /** The services refuse all calls until the cluster has a version. */
    private void agreeOnVersion(MemberVersionPoller releases, ClusterVersionMonitor monitor) {
        after(
                VERSION_NANOS,
                () -> {
                    if (member.member().clusterVersion() == null) {
                        releases.pollIfDue();
                        monitor.proposeIfNeeded();
                        agreeOnVersion(releases, monitor);
                    }
                });
    }

    /** The member wants to stop for its repair. */
    void startAgain() {
        MemberSupervisor supervisor = world.supervisor(machine);
        if (supervisor == null || !machine.isDamageExpected()) {
            world.fail(
                    new Violation("steward", "it gives up the intact member " + machine.index()));
        } else {
            supervisor.startAgain();
        }
    }

    /**
     * Whether it reports the files of a keyspace that has expired while the steward replaced this
     * member. The new member cannot know that they may go, and leaves them to the operator.
     */
    boolean reportsInherited(Tenant tenant) {
        MemberSupervisor supervisor = world.supervisor(machine);
        return supervisor != null
                && supervisor.hasReplacedMember()
                && String.valueOf(view.whyNotServing(tenant.clusterId))
                        .contains("does not list the keyspace");
    }

    ProcessSteward steward() {
        return Objects.requireNonNull(steward);
    }

    KeyspaceBackups backups() {
        return Objects.requireNonNull(backups);
    }

    LocalClient mainClient() {
        return clients.computeIfAbsent(World.MAIN, _ -> serveMain());
    }

    /** A client of the main store or of a keyspace; null unless that runs here. */
    @Nullable LocalClient client(long clusterId) {
        if (clusterId == World.MAIN) {
            return mainClient();
        }
        Replica replica = view.replica(clusterId);
        return replica == null
                ? null
                : clients.compute(
                        clusterId,
                        (_, known) ->
                                known != null && known.context.equals(replica.services())
                                        ? known
                                        : new LocalClient(
                                                replica.services(), replica.extensionCalls()));
    }

    /** The calls that change keyspaces block, so the operator goes to the control instead. */
    private LocalClient serveMain() {
        ServiceContext services = member.services(threads);
        Map<MethodDescriptor<StringValue, StringValue>, UnaryHandler.Method<StringValue>> added =
                new LinkedHashMap<>();
        new KeyspaceAdmin(
                        around.config(),
                        disk,
                        services,
                        () ->
                                new KeyspaceAdmin.Parts(
                                        SimulatedThreads.unused(KeyspaceControl.class),
                                        view,
                                        () -> parts().replicas(),
                                        new DoctorCheck.OpenListeners(),
                                        _ -> null))
                .attach(added::put);
        return new LocalClient(services, added);
    }

    CatalogStore catalog() {
        return catalog.store();
    }

    ControllerState view() {
        return view;
    }

    /** Null before the first keyspace. */
    @Nullable Parts started() {
        return parts;
    }

    private void startIfNeeded() {
        if (catalog.needsController()) {
            var _ = parts();
        }
    }

    /** Starts the parts, unless they run. */
    Parts parts() {
        if (parts == null) {
            parts = start();
        }
        return parts;
    }

    private Parts start() {
        long electionNanos = world.options.electionNanos();
        Links links =
                new Links(
                        machine.memberId(),
                        new Links.Settings(electionNanos / 10, electionNanos, 1 << 20),
                        new Links.Environment(
                                member::view,
                                (url, connection) -> world.wires.dial(this, url, connection),
                                this::onLinks,
                                around.clock(),
                                random,
                                around.log()));
        after(random.nextLong(links.tickNanos()), () -> tick(links));
        MemberReplicas replicas = replicas(links);
        PeerCalls peers = new PeerCalls(this);
        links.setIsColdTest(peers::isCold);
        ReplicaController controller =
                new ReplicaController(
                        view,
                        catalog.events(),
                        new ReplicaController.Host(
                                new CheckedReplicas(this, replicas),
                                PendingCreations.storedIn(
                                        MarkFile.ofNewKeyspaces(disk, around.dir())),
                                peers,
                                task -> after(random.nextLong(FILE_WORK_NANOS_MAX), task::run),
                                PARALLELISM,
                                around.config().steward().repairsItself(),
                                around.clock(),
                                random,
                                around.log()));
        catalog.events().wakeWith(drive(controller));
        MembershipController members =
                MembershipController.attach(view, member.opened(), member.cluster(), peers);
        members.wakeWith(drive(members));
        return new Parts(links, replicas, controller.control(), members);
    }

    private MemberReplicas replicas(Links links) {
        ReplicaNetwork network =
                (replica, engine, core, own) ->
                        new ReplicaTransport(this, links, core, replica.log(), own);
        try {
            MemberReplicas replicas =
                    new MemberReplicas(
                            new ReplicaContext(
                                    around,
                                    member::view,
                                    network,
                                    (own, onFailure, _) ->
                                            SimulatedThreads.ofReplica(this, own, onFailure),
                                    new SmallEngines(this, around),
                                    new SeededRandom(random),
                                    List.of(),
                                    null,
                                    this::features),
                            () -> {});
            member.opened().membership().onChange(replicas::propagateMainVersion);
            return replicas;
        } catch (StartException e) {
            throw new Violation("start", e);
        }
    }

    /** What the backup and the steward add to a replica. */
    private MemberExtension features(KeyspaceHost keyspace) {
        List<MemberExtension> all = new ArrayList<>();
        if (backups != null) {
            all.add(backups.forKeyspace(keyspace.name()));
        }
        if (steward != null) {
            all.add(steward.forKeyspace(keyspace));
        }
        return new Extensions(all);
    }

    /** Runs an agent of the member, which ends if the agent fails. Returns what wakes the agent. */
    Runnable drive(Agent agent) {
        AgentRunner.Driver driver =
                new SimulatedThreads(this, (_, _) -> world.time.after(0, this::halt))
                        .newDriver(agent, AgentRunner.Work.UPKEEP);
        driver.start();
        return driver::wake;
    }

    private void halt() {
        if (machine.life() == life) {
            machine.end(SimulatedMember.End.KILL);
            world.time.after(
                    world.options.electionNanos(),
                    () -> {
                        if (!machine.isUp()) {
                            machine.start();
                        }
                    });
        }
    }

    private void tick(Links links) {
        links.tick();
        after(links.tickNanos(), () -> tick(links));
    }

    /** A resumed process runs its events in any order, but this thread keeps its own. */
    private void onLinks(Runnable task) {
        linkTasks.add(task);
        after(0, () -> linkTasks.remove().run());
    }

    void after(long nanos, SimulatedNetwork.Work work) {
        world.time.after(nanos, () -> run(work));
    }

    /** Runs work, unless this process has ended. Waits if it is paused. */
    void run(SimulatedNetwork.Work work) {
        machine.call(
                life,
                () -> {
                    world.saw(catalog());
                    work.run();
                    // Throws after a loss of power, which the controller and the replicas' threads
                    // would survive.
                    var _ = disk.exists(ROOT);
                    for (Tenant tenant : world.tenants()) {
                        tenant.slot(machine).look();
                    }
                });
    }

    boolean hasPower() {
        try {
            return disk.exists(ROOT);
        } catch (PowerLossException _) {
            return false;
        }
    }

    private void close() {
        if (parts != null) {
            parts.replicas().close();
        }
        world.wires.ended(this);
    }

    /** The extensions of a replica, with the steps that it takes them through. */
    private record Extensions(List<MemberExtension> all) implements MemberExtension {
        @Override
        public void opened(OpenedMember replica) throws StartException {
            for (MemberExtension each : all) {
                each.opened(replica);
            }
        }

        @Override
        public void attach(RunningMember replica) throws StartException {
            for (MemberExtension each : all) {
                each.attach(replica);
            }
        }

        @Override
        public void start(RunningMember replica) throws StartException {
            for (MemberExtension each : all) {
                each.start(replica);
            }
        }

        @Override
        public void announced() {
            all.forEach(MemberExtension::announced);
        }

        @Override
        public void stopping(boolean isSignalled) throws InterruptedException {
            for (MemberExtension each : all) {
                each.stopping(isSignalled);
            }
        }
    }
}
