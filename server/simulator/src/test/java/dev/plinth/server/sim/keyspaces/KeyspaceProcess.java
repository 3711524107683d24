package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.keyspaces.keeper.Keeper;
import dev.plinth.keyspaces.keeper.KeptKeyspaces;
import dev.plinth.keyspaces.keeper.MemberCatalog;
import dev.plinth.keyspaces.keeper.NewKeyspaces;
import dev.plinth.keyspaces.links.Links;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.keyspaces.members.Members;
import dev.plinth.keyspaces.replica.MemberReplicas;
import dev.plinth.keyspaces.replica.ReplicaNetwork;
import dev.plinth.keyspaces.replica.ReplicaSurroundings;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.engine.Surroundings;
import dev.plinth.server.shared.agent.Agent;
import dev.plinth.server.shared.agent.AgentRunner;
import dev.plinth.server.shared.lifecycle.StartException;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedNetwork;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.walio.io.sim.PowerLossException;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * What one process of a member runs for its keyspaces, wired as in {@code MemberKeyspaces} and
 * {@code RunningKeyspaces}. Sockets, threads and the entrance are missing.
 */
final class KeyspaceProcess {
    private static final Path ROOT = Path.of("/");
    private static final long FILE_WORK_NANOS_MAX = 30 * SimulationOptions.MILLI;
    private static final int PARALLELISM = 2;

    /** The parts that start with the first keyspace. */
    record Parts(Links links, MemberReplicas replicas, KeyspaceControl control, Members members) {}

    final World world;
    final SimulatedMember machine;
    final RandomGenerator random;
    final SimulatedDisk disk;

    private final int life;
    private final WholeMember member;
    private final Surroundings around;
    private final MemberCatalog catalog;
    private final KeptKeyspaces view;
    private final Queue<Runnable> linkTasks = new ArrayDeque<>();
    private @Nullable Parts parts;

    KeyspaceProcess(World world, SimulatedMember machine) {
        this.world = world;
        this.machine = machine;
        random = world.newRandom();
        disk = machine.disk();
        life = machine.life();
        member = machine.up();
        Surroundings main = member.opened().around();
        around =
                new Surroundings(
                        main.config(),
                        main.dir(),
                        disk,
                        main.clock(),
                        main.metrics(),
                        world.log(machine));
        member.keepUp(() -> {}, () -> CompletableFuture.completedStage(Set.of()));
        try {
            catalog = MemberCatalog.open(member.opened());
        } catch (StartException e) {
            throw new Violation("start", e);
        }
        view = catalog.newView();
        member.opened().parts().onClose("keyspaces", this::close);
        if (catalog.needsKeeper() || disk.exists(around.dir().root().resolve("keyspaces"))) {
            var _ = parts();
        } else {
            catalog.events().wakeWith(() -> after(0, this::startIfNeeded));
        }
    }

    CatalogStore catalog() {
        return catalog.store();
    }

    KeptKeyspaces view() {
        return view;
    }

    /** Null before the first keyspace. */
    @Nullable Parts started() {
        return parts;
    }

    private void startIfNeeded() {
        if (catalog.needsKeeper()) {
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
        Keeper keeper =
                new Keeper(
                        view,
                        catalog.events(),
                        new Keeper.Host(
                                new CheckedReplicas(this, replicas),
                                NewKeyspaces.in(MarkFile.ofNewKeyspaces(disk, around.dir())),
                                peers,
                                task -> after(random.nextLong(FILE_WORK_NANOS_MAX), task::run),
                                PARALLELISM,
                                world.repairsItself(),
                                around.clock(),
                                random,
                                around.log()));
        catalog.events().wakeWith(drive(keeper));
        Members members = Members.attach(view, member.opened(), member.cluster(), peers);
        members.wakeWith(drive(members));
        return new Parts(links, replicas, keeper.control(), members);
    }

    private MemberReplicas replicas(Links links) {
        ReplicaNetwork network =
                (replica, engine, core, own) ->
                        new ReplicaTransport(this, links, core, replica.log(), own);
        try {
            MemberReplicas replicas =
                    new MemberReplicas(
                            new ReplicaSurroundings(
                                    around,
                                    member::view,
                                    network,
                                    (own, onFailure, _) ->
                                            SimulatedThreads.ofReplica(this, own, onFailure),
                                    new SmallEngines(this, around),
                                    new SeededRandom(random),
                                    List.of()),
                            () -> {});
            member.opened().membership().onChange(replicas::mainChanged);
            return replicas;
        } catch (StartException e) {
            throw new Violation("start", e);
        }
    }

    private Runnable drive(Agent agent) {
        AgentRunner.Driver driver =
                new SimulatedThreads(this, (_, _) -> {}).drive(agent, AgentRunner.Work.UPKEEP);
        driver.start();
        return driver::wake;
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
                    // Throws after a loss of power, which the keeper and the replicas' threads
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

    /** For the parts that ask for a secure one. */
    private static final class SeededRandom extends SecureRandom {
        private static final long serialVersionUID = 1L;

        private final transient RandomGenerator source;

        SeededRandom(RandomGenerator source) {
            this.source = source;
        }

        @Override
        public void nextBytes(byte[] bytes) {
            source.nextBytes(bytes);
        }
    }
}
