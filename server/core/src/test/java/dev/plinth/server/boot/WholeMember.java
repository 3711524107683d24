package dev.plinth.server.boot;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.ShortcutStatus;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.agent.AgentWaker;
import dev.plinth.server.agent.CallerRunsAgent;
import dev.plinth.server.agent.InlineWaker;
import dev.plinth.server.agent.Timers;
import dev.plinth.server.boot.engine.DamageSetup;
import dev.plinth.server.boot.engine.Loops;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.engine.PromotionMetrics;
import dev.plinth.server.boot.engine.StorageOpener;
import dev.plinth.server.boot.engine.StorePolicy;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.clients.api.lease.LocalLeases;
import dev.plinth.server.clients.context.ClusterActions;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagException;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.ApplyLoop;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.consensus.EntryLog;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.maintenance.LeaseReaper;
import dev.plinth.server.replication.maintenance.MemberPublisher;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.replication.reconfiguration.ClusterOperations;
import dev.plinth.server.replication.reconfiguration.SuccessorFinder;
import dev.plinth.server.replication.versions.Downgrades;
import dev.plinth.server.replication.versions.Upgrades;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.snapshot.ReceivedSnapshots;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSource;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.server.state.storage.OpenedLog;
import dev.plinth.server.state.storage.WalEntryLog;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.server.threads.CallThreads;
import dev.plinth.walio.WalObserver;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.security.SecureRandom;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A complete member without sockets and threads, from opening its files to its end. The caller runs
 * its loops in turns. As in a server, the loop that brings work for raft may run raft's turn, and
 * {@link ThreadRules} checks what each of them touches.
 */
public final class WholeMember {
    /** The loops of a member. In a server, each has its own thread. */
    public enum Loop {
        RAFT,
        WAL,
        APPLY,
        COMMITTER,
        COMPACTOR,
        WATCHES,
        MAINTENANCE,

        /** Runs what {@link #onSocket} has left for later. */
        SOCKET
    }

    /** Connects a member with the others. */
    public interface Network {
        /** Registers the member's receivers and returns the transport that it sends through. */
        PeerTransport connect(
                MessageReceiver receiver, SnapshotSource states, SnapshotSink received);
    }

    /**
     * The environment of a member.
     *
     * @param background runs tasks that may block on the disk
     * @param logView wraps the log
     * @param limits sizes that are much larger in a server
     * @param removal called when the cluster has removed the member
     */
    public record Surroundings(
            Disk disk,
            Clock clock,
            RandomGenerator random,
            Log log,
            Executor background,
            UnaryOperator<EntryLog> logView,
            Limits limits,
            Runnable removal,
            Network network) {}

    /**
     * What a new member must know to join a running cluster.
     *
     * @param members all members, including this one
     */
    public record Joining(long memberId, long clusterId, List<ClusterMember> members) {}

    /**
     * Sizes and intervals that determine how often files and batches are full.
     *
     * @param segmentBytes size of a log file
     * @param logBufferBytes size of the buffer for a log batch
     * @param flushOperations number of changes after which they are written to the database's pages
     * @param checkpointNanos longest time between two checkpoints of the database
     * @param checkpointBytes bytes of changes that trigger an earlier checkpoint
     * @param heapBytes the size of the heap, from which the limits for entries in memory follow
     * @param exactSnapshotCountMax see {@link EngineOptions}
     * @param isElastic whether the log grows with its load and shrinks often, as in a keyspace
     */
    public record Limits(
            long segmentBytes,
            int logBufferBytes,
            int flushOperations,
            long checkpointNanos,
            long checkpointBytes,
            long heapBytes,
            long exactSnapshotCountMax,
            boolean isElastic) {
        /** Small files; otherwise the values of a server. */
        public static final Limits USUAL =
                new Limits(
                        128 << 10,
                        32 << 10,
                        BackendOptions.DEFAULT.flushOperations(),
                        BackendOptions.DEFAULT.checkpointIntervalNanos(),
                        BackendOptions.DEFAULT.checkpointBytes(),
                        1 << 30,
                        EngineOptions.SERVER.forceCheckpointSnapshotCountMax(),
                        /* isElastic= */ false);
    }

    private static final long MILLI = 1_000_000L;
    private static final long SECOND = 1_000_000_000L;
    private static final int MAP_BYTES = 256 << 10;
    private static final int QUIET_SEGMENT_BYTES = 16 << 10;
    private static final int REQUEST_BYTES_MAX = 1 << 20;

    private final ThreadRules rules;
    private final CallerRunsAgent raft;
    private final CallerRunsAgent wal;
    private final CallerRunsAgent apply;
    private final RunningParts parts;
    private final OpenedStorage engine;
    private final Consensus consensus;
    private final PeerTransport transport;
    private final LeaseCalls leases;
    private final ClusterCalls cluster;
    private final Map<Loop, Agent> agents = new EnumMap<>(Loop.class);
    private ApplyLoop.@Nullable EntryApplier applier;
    private @Nullable OpenedMember opened;
    private BiConsumer<Runnable, Supplier<CompletionStage<Set<Long>>>> upkeep = (_, _) -> {};
    private Runnable afterBatch = () -> {};
    private Runnable purge = () -> {};
    private @Nullable Function<CallThreads, ServiceContext> services;

    private WholeMember(
            ThreadRules rules,
            RunningParts parts,
            OpenedStorage engine,
            Consensus consensus,
            PeerTransport transport,
            LeaseCalls leases,
            ClusterCalls cluster,
            Timers timers) {
        this.rules = rules;
        this.raft = new CallerRunsAgent(consensus.raftLoop());
        this.wal = new CallerRunsAgent(consensus.walWriter());
        this.apply = new CallerRunsAgent(consensus.applyLoop());
        this.parts = parts;
        this.engine = engine;
        this.consensus = consensus;
        this.transport = transport;
        this.leases = leases;
        this.cluster = cluster;
        agents.put(Loop.MAINTENANCE, timers);
    }

    /** The caller may have thrown this to end the member in the middle of a turn. */
    private static void inlineTurnFailed(String name, Throwable cause) {
        if (cause instanceof RuntimeException unchecked) {
            throw unchecked;
        }
        throw new IllegalStateException(name + " failed in an inline turn", cause);
    }

    /** Parses the configuration from flags. */
    public static ServerConfig config(List<String> flags) {
        try {
            return ConfigRules.buildConfig(
                    new FlagParser(FlagTable.standard()).parse(flags).values());
        } catch (FlagException | ConfigException e) {
            throw new IllegalArgumentException(e);
        }
    }

    /**
     * Opens existing files. If there are none, creates the configured cluster or joins a running
     * one.
     *
     * @param joining null for a member of a new cluster
     * @throws StartException in the cases where a server would refuse to start
     */
    public static WholeMember start(
            ServerConfig config, @Nullable Joining joining, Surroundings around)
            throws StartException {
        DataDir dir = new DataDir(around.disk(), config.identity().dataDir(), null, around.log());
        return open(config, dir.hasWal() ? null : plan(config, joining), around);
    }

    /**
     * The same for a caller that has decided what the member becomes.
     *
     * @param plan null if it continues with its files
     */
    public static WholeMember open(
            ServerConfig config, @Nullable ClusterPlan plan, Surroundings around)
            throws StartException {
        Log log = around.log();
        RunningParts parts = new RunningParts(log);
        DataDir dir = new DataDir(around.disk(), config.identity().dataDir(), null, log);
        dir.prepare();
        EngineOptions server = EngineOptions.SERVER;
        BackendOptions backend = server.backend();
        Limits limits = around.limits();
        OpenedStorage engine =
                new StorageOpener(
                                config,
                                new EngineOptions(
                                        WalOptions.defaults()
                                                .withSegmentBytes(limits.segmentBytes())
                                                .withBufferBytes(limits.logBufferBytes())
                                                .withBackgroundFiller(false)
                                                .withQuietSegmentBytes(
                                                        limits.isElastic()
                                                                ? QUIET_SEGMENT_BYTES
                                                                : 0),
                                        server.database()
                                                .withInitialMapBytes(MAP_BYTES)
                                                .withPopulate(false),
                                        new BackendOptions(
                                                backend.flushIntervalNanos(),
                                                limits.flushOperations(),
                                                backend.flushBytes(),
                                                limits.checkpointNanos(),
                                                limits.checkpointBytes()),
                                        server.memoryBytes(),
                                        limits.exactSnapshotCountMax()),
                                around.disk(),
                                around.clock(),
                                WalObserver.NONE,
                                log)
                        .open(dir, plan, parts);
        OpenedLog found = engine.openedLog();
        ThreadRules rules = new ThreadRules();
        OpenedStorage seen = withLog(engine, rules.guard(around.logView().apply(found.log())));
        return wired(config, around, rules, dir, parts, seen, found.log());
    }

    private static ClusterPlan plan(ServerConfig config, @Nullable Joining joining)
            throws StartException {
        return joining == null
                ? new NewCluster(config).planFromFlags()
                : new ClusterPlan(
                        new WalMetadata(joining.memberId(), joining.clusterId()),
                        List.of(),
                        joining.members());
    }

    private static OpenedStorage withLog(OpenedStorage engine, EntryLog log) {
        OpenedLog found = engine.openedLog();
        return new OpenedStorage(
                engine.backend(),
                engine.backendOpener(),
                engine.store(),
                engine.lessor(),
                engine.alarms(),
                engine.membership(),
                engine.version(),
                new OpenedLog(
                        log,
                        found.metadata(),
                        found.snapshotIndex(),
                        found.snapshotTerm(),
                        found.state(),
                        found.entries(),
                        found.endFile(),
                        found.endOffset()),
                engine.initialPeers(),
                engine.existingMembers());
    }

    private static WholeMember wired(
            ServerConfig config,
            Surroundings around,
            ThreadRules rules,
            DataDir dir,
            RunningParts parts,
            OpenedStorage engine,
            EntryLog log)
            throws StartException {
        Clock clock = around.clock();
        Metrics metrics = new Metrics();
        var boot =
                new dev.plinth.server.boot.engine.MemberContext(
                        config, dir, around.disk(), clock, metrics, around.log());
        Passwords passwords = new Passwords(4, new SecureRandom(), Runnable::run);
        MemberCore core =
                MemberCore.wire(
                        boot,
                        StorePolicy.MAIN,
                        engine,
                        around.limits().heapBytes(),
                        around.random(),
                        passwords,
                        around.background(),
                        around.removal());
        rules.aloneIf(() -> core.consensus().raftLoop().status().soleLeaderTerm() != 0);
        ApplyLoop.EntryApplier applier =
                (data, offset, length, isNewer) -> {
                    rules.requireApplier(data, offset, length);
                    core.applier().apply(data, offset, length, isNewer);
                };
        core.consensus().applyWith(applier);
        PeerTransport transport =
                around.network()
                        .connect(
                                core.consensus().receiver(),
                                core.snapshotSource(),
                                core.receivedSnapshots());
        ConsensusMember member = core.consensus().member();
        LeaseReaper reaper =
                new LeaseReaper(
                        member, engine.lessor(), core.auth()::root, false, clock, around.log());
        Timers timers = new Timers(clock);
        timers.every(500 * MILLI, reaper::processDueLeases);
        timers.every(30 * SECOND, () -> purge(log, config));
        if (around.limits().isElastic()) {
            // Far more often than in a server, and also under load.
            timers.every(
                    300 * MILLI,
                    () -> {
                        core.consensus().shrink(/* freesFiles= */ true);
                        purge(log, config);
                    });
        }
        // Far more often than in a server, so that it meets snapshots that are being installed.
        timers.every(250 * MILLI, () -> removeOvertaken(core.receivedSnapshots(), engine));
        LocalLeases leases =
                new LocalLeases(
                        member, engine.lessor(), REQUEST_BYTES_MAX, around.background(), clock);
        ClusterOperations cluster =
                new ClusterOperations(
                        member,
                        engine.membership()::view,
                        transport,
                        (_, _) ->
                                CompletableFuture.failedStage(
                                        RefusedException.of(EtcdError.NOT_LEADER)),
                        new PromotionMetrics(metrics),
                        new ClusterOperations.Settings(false, clock));
        WholeMember made =
                new WholeMember(
                        rules, parts, engine, core.consensus(), transport, leases, cluster, timers);
        made.applier = applier;
        made.purge = () -> purge(log, config);
        made.opened = OpenedMember.of(boot, withLog(engine, log), core, parts);
        made.services =
                threads -> {
                    ClusterActions actions =
                            new ClusterActions(
                                    cluster,
                                    leases,
                                    new Downgrades(member, around.log()),
                                    new Upgrades(
                                            member, _ -> null, threads.background(), around.log()));
                    return core.newServiceContext(
                            boot, engine, actions, threads, passwords, around.random());
                };
        made.upkeep =
                (startAgain, fitToLead) ->
                        addUpkeep(timers, boot, engine, core, transport, startAgain, fitToLead);
        made.addAgents(Loops.Agents.of(engine, core.consensus(), clock, metrics));
        return made;
    }

    private static void addUpkeep(
            Timers timers,
            dev.plinth.server.boot.engine.MemberContext boot,
            OpenedStorage engine,
            MemberCore core,
            PeerTransport transport,
            Runnable startAgain,
            Supplier<CompletionStage<Set<Long>>> fitToLead) {
        Consensus consensus = core.consensus();
        String name = boot.config().identity().name();
        MemberPublisher memberPublisher =
                new MemberPublisher(consensus.member(), name, List.of(), 0, () -> {}, boot.log());
        timers.every(
                100 * MILLI,
                () -> {
                    var _ = memberPublisher.tryPublish();
                    consensus.expireRequests(boot.clock().monotonicNanos());
                });
        try {
            new DamageSetup(boot)
                    .createTasks(
                            engine,
                            core,
                            new SuccessorFinder(
                                    consensus.member(),
                                    transport,
                                    engine.alarms()::mayBeCorrupt,
                                    fitToLead),
                            startAgain)
                    .accept(timers);
        } catch (StartException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Removes old log files now, as the maintenance loop does from time to time. */
    public void purgeLog() {
        purge.run();
    }

    private static void purge(EntryLog log, ServerConfig config) {
        if (log instanceof WalEntryLog wal) {
            try {
                var _ = wal.wal().purge((int) config.storage().walsMax());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private static void removeOvertaken(ReceivedSnapshots received, OpenedStorage engine) {
        try {
            received.removeBelow(engine.backend().get().consistentIndex());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void addAgents(Loops.Agents loops) {
        agents.put(Loop.RAFT, raft);
        agents.put(Loop.WAL, wal);
        agents.put(Loop.APPLY, apply);
        agents.put(Loop.COMMITTER, loops.committer());
        agents.put(Loop.COMPACTOR, loops.compactor());
        agents.put(Loop.WATCHES, loops.watches());
    }

    /** Sets the callback that wakes a loop, and starts the member. */
    public void begin(Consumer<Loop> waker) {
        engine.store().compactor().onWork(() -> waker.accept(Loop.COMPACTOR));
        engine.store().watchHub().onWork(() -> waker.accept(Loop.WATCHES));
        SocketTasks socket = new SocketTasks(rules, () -> waker.accept(Loop.SOCKET));
        agents.put(Loop.SOCKET, socket);
        raft.wakeWith(() -> waker.accept(Loop.RAFT));
        wal.wakeWith(() -> waker.accept(Loop.WAL));
        apply.wakeWith(() -> waker.accept(Loop.APPLY));
        IntSupplier raftTurn = () -> rules.runInline(consensus.raftLoop()::doWorkInline);
        IntSupplier applyTurn = () -> rules.applyInline(consensus.applyLoop()::doWorkInline);
        consensus.connect(
                transport,
                withBatchHook(inlineWaker(raft, raftTurn, socket)),
                wal,
                inlineWaker(apply, applyTurn, socket));
        consensus.begin();
    }

    private static AgentWaker inlineWaker(
            CallerRunsAgent agent, IntSupplier shortTurn, SocketTasks socket) {
        return new InlineWaker(
                agent,
                shortTurn,
                WholeMember::inlineTurnFailed,
                List.of(socket),
                Integer.MAX_VALUE);
    }

    /**
     * Adds the tasks of a server that extensions rely on: it publishes its name, ends requests that
     * have waited too long, and watches for damaged pages. Call this before {@link #begin}.
     */
    public void keepUp(Runnable startAgain, Supplier<CompletionStage<Set<Long>>> fitToLead) {
        upkeep.accept(startAgain, fitToLead);
    }

    /** The member as its extensions see it. */
    public OpenedMember opened() {
        return Objects.requireNonNull(opened);
    }

    public PeerTransport transport() {
        return transport;
    }

    /** Puts something around the execution of each entry. Call this before {@link #begin}. */
    public void wrapApplier(UnaryOperator<ApplyLoop.EntryApplier> wrapper) {
        consensus.applyWith(wrapper.apply(Objects.requireNonNull(applier)));
    }

    /** Sets what runs after each applied batch of a cluster, on its thread and without a lock. */
    public void afterEachBatch(Runnable action) {
        afterBatch = action;
    }

    private AgentWaker withBatchHook(AgentWaker turns) {
        return new AgentWaker() {
            @Override
            public void wake() {
                turns.wake();
            }

            @Override
            public void runSoon() {
                turns.runSoon();
            }

            @Override
            public void runOnPeerLoop() {
                turns.runOnPeerLoop();
            }

            @Override
            public void runNow() {
                afterBatch.run();
                turns.runNow();
            }
        };
    }

    /** Size of the log entries in memory. */
    public long logMemoryBytes() {
        return consensus.logMemoryBytes();
    }

    /** Size of the proposals that wait to enter the log. */
    public long waitingProposalBytes() {
        return consensus.waitingProposalBytes();
    }

    /** How many writes of other members this one has given up. */
    public long droppedForwardedWrites() {
        return consensus.droppedForwardedWrites();
    }

    public Agent agent(Loop loop) {
        Agent agent = Objects.requireNonNull(agents.get(loop));
        return new Agent() {
            @Override
            public String name() {
                return agent.name();
            }

            @Override
            public int doWork() {
                return rules.runOn(loop, agent::doWork);
            }

            @Override
            public long idleNanosMax() {
                return agent.idleNanosMax();
            }
        };
    }

    /** Runs what a socket's thread would do with a request or a peer's message. */
    public void onSocket(Runnable work) {
        rules.runOn(
                Loop.SOCKET,
                () -> {
                    work.run();
                    return 0;
                });
    }

    /** Runs what a thread of a pool would do. It runs no turns of other loops. */
    public void onPool(Runnable work) {
        rules.runOn(
                Loop.MAINTENANCE,
                () -> {
                    work.run();
                    return 0;
                });
    }

    /** Creates what the services for clients need, with the memory budget. Call this only once. */
    public ServiceContext services(CallThreads threads) {
        return Objects.requireNonNull(services).apply(threads);
    }

    /** The member as its services see it. */
    public ConsensusMember member() {
        return consensus.member();
    }

    ShortcutStatus shortcuts() {
        return consensus.raftLoop().shortcuts();
    }

    public KeyValueStore store() {
        return engine.store();
    }

    /** The current database. Installing a leader's snapshot replaces it. */
    public Backend backend() {
        return engine.backend().get();
    }

    /** The leases as recorded in the log. */
    public Lessor lessor() {
        return engine.lessor();
    }

    /** Calls that renew leases on the leader. */
    public LeaseCalls leases() {
        return leases;
    }

    /** Calls to change the membership through this member. */
    public ClusterCalls cluster() {
        return cluster;
    }

    /** The membership that this member has applied. */
    public ClusterView view() {
        return engine.membership().view();
    }

    /** Entries after the snapshot that the log contained at the start. */
    public List<dev.plinth.raft.Entry> foundEntries() {
        return engine.openedLog().entries();
    }

    /** Stops cleanly, like a server on a signal. */
    public void stop() {
        consensus.close();
        raft.stop();
        try {
            var _ = rules.runOn(Loop.WAL, this::storeAppliedEntries);
            store().compactor().saveIndexForStart();
            if (backend().damage() == null) {
                backend().forceCommit();
            }
            var _ = agent(Loop.WAL).doWork();
        } catch (DatabaseException.Corrupted _) {
            // A server logs this, and stops its other parts.
        }
        parts.close();
    }

    private int storeAppliedEntries() {
        consensus.storeAppliedEntries();
        return 0;
    }

    /** Frees the member's resources after its disk has lost power. */
    public void drop() {
        parts.close();
    }
}
