package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.MILLI;
import static dev.plinth.server.sim.SimulationOptions.SECOND;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.controller.MemberCatalog;
import dev.plinth.keyspaces.replica.ForcedStart;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.raft.RaftFatalError;
import dev.plinth.server.boot.ConnectedMember;
import dev.plinth.server.boot.MemberAssembly;
import dev.plinth.server.boot.StartSteps;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.engine.StorageOpener;
import dev.plinth.server.boot.engine.StorePolicy;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.boot.formation.JoinedCluster;
import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.boot.process.Lifecycle;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.sim.SeededRandom;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.walio.WalObserver;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * One process of a member. It starts in the steps of {@code Bootstrap} and {@code ProcessAssembly},
 * but has neither sockets nor threads.
 */
final class MemberProcess {
    static final String REMOVED = "the member has been permanently removed from the cluster";

    static final String LOST_ENTRIES = "this member has lost entries that it had acknowledged";

    private static final int SEGMENT_BYTES = 32 << 10;
    private static final int BUFFER_BYTES = 16 << 10;
    private static final int MAP_BYTES = 256 << 10;

    final Machine machine;
    final World world;
    final RandomGenerator random;
    final Log log;

    private final ServerConfig config;
    private final RunningParts parts;
    private @Nullable Running running;
    private boolean isAlive = true;
    private boolean isReady;

    private record Running(
            OpenedMember opened,
            ConnectedMember member,
            PeerLinks links,
            ProcessBackups backups,
            ProcessKeyspaces keyspaces) {}

    MemberProcess(Machine machine, ServerConfig config) {
        this.machine = machine;
        this.config = config;
        world = machine.world;
        random = world.newRandom();
        OutputStream lines =
                new ByteArrayOutputStream() {
                    @Override
                    public synchronized void write(byte[] bytes, int offset, int length) {
                        if (isAlive) {
                            String line = new String(bytes, offset, length, UTF_8).strip();
                            machine.logged(line.substring(line.indexOf("\"msg\"")));
                        }
                    }
                };
        log =
                new Log(
                        new LogSink(
                                InstantSource.fixed(Instant.EPOCH),
                                ZoneOffset.UTC,
                                new LogSink.Settings(
                                        LogLevel.WARN, LogSink.Format.JSON, List.of(lines))),
                        "");
        parts = new RunningParts(log);
    }

    /** A server's options, with small files. */
    static EngineOptions small(EngineOptions usual) {
        return new EngineOptions(
                usual.wal()
                        .withQuietSegmentBytes(usual.wal().isElastic() ? BUFFER_BYTES : 0)
                        .withSegmentBytes(SEGMENT_BYTES)
                        .withBufferBytes(BUFFER_BYTES)
                        .withBackgroundFiller(false),
                usual.database()
                        .withInitialMapBytes(MAP_BYTES)
                        .withAllocationStepBytes(SEGMENT_BYTES)
                        .withPopulate(false),
                usual.backend(),
                usual.memoryBytes(),
                usual.forceCheckpointSnapshotCountMax());
    }

    void start() {
        try {
            open();
        } catch (StartException | IOException | RuntimeException | AssertionError e) {
            world.refused(machine + " does not start: " + e);
            machine.exited(describe(e));
        }
    }

    private void open() throws StartException, IOException {
        DataDir dir = new DataDir(machine.disk(), Machine.DATA_DIR, null, log);
        var _ = dir.wasUsedBefore();
        PeerDialer dialer = PeerRequestsInMemory.dialer(machine);
        ClusterPlan plan = dir.hasWal() ? null : planCluster(dialer);
        dir.prepare();
        MemberContext context =
                new MemberContext(
                        StartSteps.effectiveConfig(config, /* isRestart= */ plan == null),
                        dir,
                        machine.disk(),
                        machine.clock,
                        new Metrics(),
                        log);
        if (context.config().cluster().forceNewCluster()) {
            MarkFile.ofForcedStart(context.disk(), dir).set("--force-new-cluster");
        }
        OpenedStorage storage =
                new StorageOpener(
                                context.config(),
                                small(EngineOptions.SERVER),
                                context.disk(),
                                context.clock(),
                                WalObserver.NONE,
                                log)
                        .open(dir, plan, parts);
        assemble(context, storage, dialer);
    }

    private ClusterPlan planCluster(PeerDialer dialer) throws StartException {
        RemoteCluster remote = new RemoteCluster(new PeerHttp(dialer));
        return config.cluster().isExisting()
                ? new JoinedCluster(config).plan(remote)
                : new NewCluster(config).plan(remote);
    }

    private void assemble(MemberContext context, OpenedStorage storage, PeerDialer dialer)
            throws StartException {
        MemberAssembly assembly =
                new MemberAssembly(
                        context,
                        StorePolicy.MAIN,
                        storage,
                        new EventThreads(this).ofStore(parts),
                        new SeededRandom(random),
                        parts,
                        () -> exit(REMOVED));
        OpenedMember opened = assembly.openedMember();
        Consensus consensus = opened.consensus();
        ProcessBackups backups = new ProcessBackups(this, opened);
        ForcedStart.finish(context);
        MemberCatalog catalog = MemberCatalog.open(opened);
        PeerLinks links = new PeerLinks(this, assembly);
        ConnectedMember member =
                assembly.startLoops(
                        new ConnectedMember.Peers(
                                links, dialer, () -> CompletableFuture.completedStage(Set.of())),
                        UnaryOperator.identity(),
                        () -> fail(new IllegalStateException("the database is damaged")));
        member.timers().every(500 * MILLI, () -> assembly.core().completeOrigin(links));
        StartSteps.addMainTasks(
                member,
                () -> {
                    assembly.core().completeOrigin(links);
                    isReady = true;
                    backups.announced();
                });
        member.timers()
                .every(SECOND, () -> consensus.expireRequests(machine.clock.monotonicNanos()));
        var _ = member.loops().startAgent(member.timers());
        parts.onClose("proposals", consensus);
        backups.start();
        ProcessKeyspaces keyspaces = new ProcessKeyspaces(this, opened, member, catalog, backups);
        running = new Running(opened, member, links, backups, keyspaces);
        links.join(assembly.engine().existingMembers());
        consensus.begin();
    }

    // --- events ---

    /** Runs work later, unless this process has ended by then. An exception ends the process. */
    void after(long nanos, Runnable work) {
        world.time.after(nanos, () -> run(work));
    }

    void run(Runnable work) {
        if (!isAlive) {
            return;
        }
        try {
            work.run();
        } catch (Violation e) {
            throw e;
        } catch (RuntimeException | AssertionError | RaftFatalError e) {
            fail(e);
        }
    }

    void fail(Throwable cause) {
        if (isAlive) {
            world.refused(machine + " fails: " + cause);
            exit(Lifecycle.hasLostEntries(cause) ? LOST_ENTRIES : describe(cause));
        }
    }

    private String describe(Throwable failure) {
        if (!(failure instanceof StartException)) {
            Arrays.stream(failure.getStackTrace())
                    .limit(8)
                    .forEach(frame -> world.show("    at " + frame));
        }
        return failure + (failure.getCause() == null ? "" : ": " + failure.getCause());
    }

    private void exit(String message) {
        isAlive = false;
        world.time.after(
                0,
                () -> {
                    if (machine.isUp() && machine.process() == this) {
                        machine.exited(message);
                    }
                });
    }

    /** Stops the parts in their order, while the disk still works. */
    void shutDown() {
        if (isAlive) {
            parts.close();
        }
    }

    /** Frees the resources after the disk has gone. */
    void drop() {
        isAlive = false;
        parts.close();
    }

    // --- parts ---

    boolean isAlive() {
        return isAlive;
    }

    /** Whether its peer port is served. */
    boolean isListening() {
        return isAlive && running != null;
    }

    /** Whether it has begun to serve clients. */
    boolean isReady() {
        return isAlive && isReady;
    }

    private Running running() {
        return Objects.requireNonNull(running);
    }

    OpenedMember main() {
        return running().opened();
    }

    ConsensusMember member() {
        return main().consensus().member();
    }

    /** The main store or a keyspace; null unless it serves clients here. */
    @Nullable OpenedMember store(String name) {
        if (!isReady()) {
            return null;
        }
        if (name.equals(Catalog.MAIN)) {
            return main();
        }
        Replica replica = keyspaces().replica(name);
        return replica == null ? null : replica.opened();
    }

    ClusterCalls membershipCalls() {
        return running().member().membershipCalls();
    }

    PeerLinks links() {
        return running().links();
    }

    ProcessBackups backups() {
        return running().backups();
    }

    ProcessKeyspaces keyspaces() {
        return running().keyspaces();
    }
}
