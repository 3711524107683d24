package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.MILLI;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.controller.CatalogPeers;
import dev.plinth.keyspaces.controller.ControllerState;
import dev.plinth.keyspaces.controller.MemberCatalog;
import dev.plinth.keyspaces.controller.PendingCreations;
import dev.plinth.keyspaces.controller.ReplicaController;
import dev.plinth.keyspaces.links.Links;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.keyspaces.membership.MembershipController;
import dev.plinth.keyspaces.memory.KeyspaceEngines;
import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.keyspaces.memory.ReplicaEngines;
import dev.plinth.keyspaces.replica.MemberReplicas;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.replica.ReplicaContext;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.backup.BackupReport;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.boot.ConnectedMember;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.sim.SeededRandom;
import dev.plinth.server.sim.keyspaces.LocalClient;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.walio.WritePath;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The keyspaces of one process, wired as in {@code RunningKeyspaces}, without the front end. */
final class ProcessKeyspaces implements CatalogPeers, MembershipController.Peers {
    private static final long MEMORY_BYTES = 64 << 20;

    private record Parts(Links links, KeyspaceControl control, MembershipController members) {}

    private final MemberProcess process;
    private final OpenedMember main;
    private final ConnectedMember member;
    private final MemberCatalog catalog;
    private final ProcessBackups backups;
    private final ControllerState state;
    private final EventThreads threads;
    private final Map<Long, ReplicaLink> attached = new HashMap<>();
    private final Map<Replica, LocalClient> clients = new HashMap<>();
    private @Nullable MemberReplicas replicas;
    private @Nullable Parts parts;

    ProcessKeyspaces(
            MemberProcess process,
            OpenedMember main,
            ConnectedMember member,
            MemberCatalog catalog,
            ProcessBackups backups) {
        this.process = process;
        this.main = main;
        this.member = member;
        this.catalog = catalog;
        this.backups = backups;
        state = catalog.newControllerState();
        threads = new EventThreads(process);
        main.parts().onClose("keyspaces", this::close);
        if (catalog.needsController()
                || process.machine.disk().exists(Machine.DATA_DIR.resolve("keyspaces"))) {
            var _ = parts();
        } else {
            catalog.events().wakeWith(() -> process.after(0, this::startIfNeeded));
        }
    }

    private void startIfNeeded() {
        if (catalog.needsController()) {
            var _ = parts();
        }
    }

    private Parts parts() {
        if (parts == null) {
            try {
                parts = start();
            } catch (StartException e) {
                throw new IllegalStateException(e);
            }
        }
        return parts;
    }

    private Parts start() throws StartException {
        MemberContext context = main.context();
        long electionNanos = context.config().raft().electionMillis() * MILLI;
        Links links =
                new Links(
                        main.membership().localId(),
                        new Links.Settings(
                                context.config().raft().tickMillis() * MILLI,
                                electionNanos,
                                1 << 20),
                        new Links.Environment(
                                main.membership()::view,
                                (url, connection) -> KeyspaceWire.dial(process, url, connection),
                                threads::execute,
                                context.clock(),
                                process.random,
                                context.log()));
        process.after(0, () -> tick(links));
        MemberReplicas started =
                new MemberReplicas(
                        new ReplicaContext(
                                context,
                                main.membership()::view,
                                (replica, _, core, own) ->
                                        new ReplicaLink(process, links, core, replica.log(), own),
                                (own, _, _) -> new EventThreads(process).ofStore(own),
                                new SmallEngines(context),
                                new SeededRandom(process.random),
                                List.of(),
                                /* fairness= */ null,
                                host -> backups.forKeyspace(host.name())),
                        () -> {});
        replicas = started;
        main.membership().onChange(started::propagateMainVersion);
        ReplicaController controller =
                new ReplicaController(
                        state,
                        catalog.events(),
                        new ReplicaController.Host(
                                started,
                                PendingCreations.storedIn(
                                        MarkFile.ofNewKeyspaces(context.disk(), context.dir())),
                                this,
                                threads::execute,
                                /* parallelism= */ 2,
                                context.config().steward().repairsItself(),
                                context.clock(),
                                process.random,
                                context.log()));
        catalog.events().wakeWith(drive(controller));
        MembershipController members =
                MembershipController.attach(state, main, member.membershipCalls(), this);
        members.wakeWith(drive(members));
        return new Parts(links, controller.control(), members);
    }

    private Runnable drive(Agent agent) {
        AgentRunner.Driver driver = threads.newDriver(agent, AgentRunner.Work.UPKEEP);
        driver.start();
        return driver::wake;
    }

    private void tick(Links links) {
        links.tick();
        process.after(links.tickNanos(), () -> tick(links));
    }

    private void close() {
        if (replicas != null) {
            replicas.close();
        }
        backups.closeKeyspaces();
    }

    Catalog catalog() {
        return state.catalog();
    }

    KeyspaceControl control() {
        return parts().control();
    }

    /** Null before the first keyspace. */
    @Nullable Links links() {
        return parts == null ? null : parts.links();
    }

    /** The running replicas, by cluster ID. */
    Map<Long, ReplicaLink> attached() {
        return attached;
    }

    /** Null unless the keyspace serves clients here. */
    @Nullable Replica replica(String name) {
        Keyspace keyspace = catalog().byName(name);
        Replica replica = keyspace == null ? null : state.replica(keyspace.clusterId());
        return replica != null && replica.isAnnounced() && replica.stopReason() == null
                ? replica
                : null;
    }

    /** Asks for the status, which takes a moment. Null unless this member leads the keyspace. */
    @Nullable BackupStatus backupStatus(String name) {
        Replica replica = replica(name);
        if (replica == null || replica.opened().consensus().member().leaderId() != replica.id()) {
            return null;
        }
        AtomicReference<BackupStatus> status = new AtomicReference<>();
        clients.computeIfAbsent(
                        replica, _ -> new LocalClient(replica.services(), replica.extensionCalls()))
                .ask(
                        InsightCalls.BACKUP_STATUS,
                        Map.of(),
                        BackupReport.class,
                        report -> status.set(report.status()));
        process.world.pass(5 * MILLI);
        return status.get();
    }

    // --- requests to other members ---

    @Override
    public CompletionStage<Response> ask(String peerUrl, long clusterId) {
        return request(peerUrl, other -> new Response(200, other.state.report(clusterId).toJson()));
    }

    @Override
    public CompletionStage<String> fetchReport(ClusterMember other, long timeoutNanos) {
        return request(
                other.peerUrls().getFirst(),
                called -> called.parts == null ? null : called.parts.members().report());
    }

    private <T> CompletionStage<T> request(
            String url, Function<ProcessKeyspaces, @Nullable T> serve) {
        CompletableFuture<T> response = new CompletableFuture<>();
        process.after(
                PeerLinks.DELAY_NANOS,
                () -> {
                    MemberProcess called = process.world.processAt(process.machine, url);
                    T result =
                            called == null || !called.isListening()
                                    ? null
                                    : serve.apply(called.keyspaces());
                    if (result == null) {
                        response.completeExceptionally(new IOException("refused"));
                    } else {
                        response.complete(result);
                    }
                });
        return response;
    }

    @Override
    public boolean isConnected(long memberId) {
        return process.links().connectedSinceNanos(memberId).isPresent();
    }

    @Override
    public boolean isCold(long memberId) {
        return false;
    }

    /** A server's engines for replicas, with small files. */
    private record SmallEngines(KeyspaceEngines real) implements ReplicaEngines {
        SmallEngines(MemberContext context) {
            this(new KeyspaceEngines(context, WritePath.BUFFERED_DSYNC, memory()));
        }

        private static StoreQuotas memory() {
            StoreQuotas memory = new StoreQuotas();
            for (StoreQuotas.Kind kind : StoreQuotas.Kind.values()) {
                long bytes = kind == StoreQuotas.Kind.SHARED ? 5 * MEMORY_BYTES : MEMORY_BYTES;
                memory.of(kind).setTotalSource(() -> bytes);
            }
            return memory;
        }

        @Override
        public EngineOptions options() {
            return MemberProcess.small(real.options());
        }

        @Override
        public long totalBytes(StoreQuotas.Kind kind) {
            return real.totalBytes(kind);
        }

        @Override
        public OvercommitPool.Account addReplica(
                OpenedStorage engine, DataDir dir, RunningParts own) {
            return real.addReplica(engine, dir, own);
        }

        @Override
        public boolean mustStayStoppedForDiskSpace(long clusterId) {
            return real.mustStayStoppedForDiskSpace(clusterId);
        }
    }
}
