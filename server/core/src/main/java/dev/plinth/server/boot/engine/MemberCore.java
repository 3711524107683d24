package dev.plinth.server.boot.engine;

import com.sun.management.OperatingSystemMXBean;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.RaftException;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.api.shared.SpaceCheck;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryMetrics;
import dev.plinth.server.clients.budget.StoreMemory;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.Measurements;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.OtherStores;
import dev.plinth.server.clients.call.SlowCalls;
import dev.plinth.server.clients.context.ClusterActions;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.ApplyLoop;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.DatabaseReads;
import dev.plinth.server.replication.consensus.LogTruncator;
import dev.plinth.server.replication.consensus.TieredStorage;
import dev.plinth.server.replication.hashes.SuspectSnapshotGuard;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.Applier;
import dev.plinth.server.state.apply.ApplyRecorder;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.apply.V2DataGuard;
import dev.plinth.server.state.auth.AuthApplier;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.auth.SimpleTokens;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterVersionMetric;
import dev.plinth.server.state.cluster.MemberVersion;
import dev.plinth.server.state.origin.OriginStore;
import dev.plinth.server.state.snapshot.DatabaseSnapshotSource;
import dev.plinth.server.state.snapshot.ReceivedSnapshots;
import dev.plinth.server.state.snapshot.SnapshotInstaller;
import dev.plinth.server.state.storage.BackendSlot;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.OpenedLog;
import dev.plinth.server.state.storage.SnapFiles;
import dev.plinth.server.state.storage.StateReplacement;
import dev.plinth.server.state.storage.StorageVersionMonitor;
import dev.plinth.server.state.storage.WalEntryLog;
import dev.plinth.server.state.storage.WalFiles;
import dev.plinth.server.threads.CallThreads;
import dev.plinth.server.threads.CpuLimit;
import dev.plinth.walio.LogCursor;
import dev.plinth.walio.io.Clock;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;

/**
 * A member without its sockets, threads and services: the raft loop, the log writer and the apply
 * loop, connected to the member's files and to everything that a log entry can change. The caller
 * connects these loops with the network and their threads.
 *
 * @param policy what differs between the main store and a keyspace
 * @param applier executes the committed entries
 * @param auth users, roles and tokens
 * @param quota limit for the size of the database
 * @param recorder counts and times the applied entries and the reads
 * @param receivedSnapshots databases received from leaders
 * @param snapshotSource provides snapshots for members that miss entries which the log no longer
 *     has
 * @param origin says which log this member has
 */
public record MemberCore(
        StorePolicy policy,
        Consensus consensus,
        Applier applier,
        AuthStore auth,
        BackendQuota quota,
        ApplyRecorder recorder,
        ReceivedSnapshots receivedSnapshots,
        DatabaseSnapshotSource snapshotSource,
        OriginStore origin) {
    private static final long NANOS_PER_MILLI = 1_000_000L;

    /**
     * Connects the parts of an opened member. Nothing runs yet.
     *
     * @param random source of randomness, also for tokens
     * @param transfers runs tasks that may wait for the disk for a long time
     * @param onRemoved runs when this member was removed from the cluster
     */
    public static MemberCore wire(
            MemberContext context,
            StorePolicy policy,
            OpenedStorage engine,
            long heapBytes,
            RandomGenerator random,
            Passwords passwords,
            Executor transfers,
            Runnable onRemoved)
            throws StartException {
        DataDir dir = context.dir();
        ServerConfig config = context.config();
        Log log = context.log();
        Clock clock = context.clock();
        BackendSlot backend = engine.backend();
        BackendQuota quota =
                new BackendQuota(config.storage().quotaBytes(), () -> backend.get().sizeBytes());
        StorageVersionMonitor storageVersion =
                new StorageVersionMonitor(backend, engine.membership(), config.compat(), log);
        AuthStore auth = newAuthStore(engine, context, policy, random, passwords);
        ReceivedSnapshots received =
                new ReceivedSnapshots(
                        context.disk(), dir.snap(), log, context.metrics(), context.clock());
        StoreQuotas quotas = engine.backendOpener().quotas();
        received.setDiskQuota(quotas::disk);
        ApplyRecorder recorder =
                new ApplyRecorder(
                        context.metrics(), clock, config.requests().warningApplyNanos(), log);
        V2DataGuard v2Guard = new V2DataGuard(config.storage().v2Deprecation(), log);
        SnapshotInstaller installer =
                withV2CheckAndGauge(
                        new StateReplacement(
                                backend,
                                engine.backendOpener(),
                                received,
                                dir.database(),
                                new StateReplacement.Dependents(
                                        engine.lessor(),
                                        engine.store(),
                                        engine.alarms(),
                                        auth,
                                        engine.membership(),
                                        storageVersion),
                                transfers,
                                log),
                        v2Guard,
                        context.metrics());
        Consensus.Parts parts =
                new Consensus.Parts(
                        engine.membership(),
                        backend.get(),
                        engine.openedLog().log(),
                        new SnapFiles(
                                context.disk(),
                                dir.snap(),
                                WalFiles.wireForm(engine.version().current()),
                                clock,
                                context.metrics()),
                        installer,
                        storageVersion::current,
                        DatabaseReads.of(engine.store(), backend));
        MemberHooks hooks =
                new MemberHooks(
                        engine,
                        storageVersion,
                        new ClusterVersionMetric(context.metrics(), engine.membership()),
                        context,
                        onRemoved);
        LongSupplier logBytesMax = () -> quotas.disk().logBytesMax(quota.limitBytes());
        // An elastic log, which keyspaces use, sizes its files by the load and so needs a limit.
        if (engine.backendOpener().options().wal().isElastic()
                && engine.openedLog().log() instanceof WalEntryLog files) {
            files.wal().limitTo(logBytesMax);
        }
        Consensus consensus =
                newConsensus(
                        engine,
                        context,
                        policy,
                        parts,
                        hooks,
                        new MemoryPlan(heapBytes),
                        logBytesMax,
                        random);
        consensus.member().setProvisionalWhile(context.isProvisional());
        // A new member replays the log from before its own addition, so it may not be listed yet.
        Long ownId = consensus.member().memberId();
        quota.enforceOnlyAsVoter(
                () -> {
                    ClusterMember self = engine.membership().view().members().get(ownId);
                    return self != null && !self.isLearner();
                },
                clock,
                log);
        if (config.raft().catchesUpFromDisk()) {
            consensus.catchUpFrom(
                    new TieredStorage.LogFiles(
                            index -> new LogCursor(context.disk(), dir.wal(), index), transfers));
        }
        // Since 3.6, etcd shows the root role with permission for everything.
        MemberVersion version = engine.version();
        BooleanSupplier showsRootPermission = () -> version.current() != CompatVersion.V3_5;
        Applier applier =
                new Applier(
                        new Applier.State(
                                engine.store(),
                                engine.alarms(),
                                new AuthApplier(auth, showsRootPermission),
                                engine.membership(),
                                v2Guard,
                                () -> backend.get().consistentIndex()),
                        quota,
                        consensus.waiters(),
                        new SpaceCheck(quota, engine.alarms(), consensus.member(), log)::raiseAlarm,
                        clock,
                        recorder);
        applier.showLeasesIf(consensus.member()::showsLeasesOfKeys);
        // This counter is exported only while the member runs as etcd 3.5.
        context.metrics()
                .legacyCounter(
                        "etcd_debugging_mvcc_range_total",
                        "Total number of ranges seen by this member.",
                        () -> version.current() == CompatVersion.V3_5,
                        recorder.operations()::ranges);
        OriginStore origin = openOrigin(context, policy, engine, auth);
        consensus.applyWith(entryApplier(origin, applier));
        // Decides whether a snapshot may be sent while a CORRUPT alarm says that this member's keys
        // may be wrong.
        SuspectSnapshotGuard guard =
                new SuspectSnapshotGuard(
                        consensus.member(),
                        engine.alarms(),
                        config,
                        policy.publishesNames(),
                        clock,
                        log);
        DatabaseSnapshotSource snapshotSource =
                new DatabaseSnapshotSource(backend, consensus.applyLoop()::viewAt, guard);
        return new MemberCore(
                policy,
                consensus,
                applier,
                auth,
                quota,
                recorder,
                received,
                snapshotSource,
                origin);
    }

    /** Returns what the apply loop must call for each request. An extension may wrap it. */
    public ApplyLoop.EntryApplier entryApplier() {
        return entryApplier(origin, applier);
    }

    private static ApplyLoop.EntryApplier entryApplier(OriginStore origin, Applier applier) {
        return (data, offset, length, isNewer) -> {
            origin.observeRequest(data, offset, length);
            applier.apply(data, offset, length, isNewer);
        };
    }

    private static OriginStore openOrigin(
            MemberContext context, StorePolicy policy, OpenedStorage engine, AuthStore auth) {
        OriginStore origin =
                new OriginStore(
                        MarkFile.ofOrigin(context.disk(), context.dir()),
                        engine.backend(),
                        context.log());
        if (policy.isFoundedWithNewId()) {
            int voters = engine.membership().view().confState().voters().size();
            origin.beginReplica(engine.openedLog(), voters, engine.store(), auth.revision());
        } else {
            boolean isFounder = !engine.initialPeers().isEmpty();
            origin.begin(engine.openedLog(), isFounder, engine.store(), auth.revision());
            if (context.config().cluster().forceNewCluster()) {
                origin.beginForcedBranch(engine.openedLog(), context.clock().wallMillis());
            }
        }
        return origin;
    }

    /** Completes the main store's origin if that is possible now. */
    public void completeOrigin(OriginStore.Peers peers) {
        if (origin.current().isComplete()) {
            return;
        }
        LocalMember member = consensus.member();
        List<Long> others =
                member.members().stream()
                        .map(ClusterMember::id)
                        .filter(id -> id != member.memberId())
                        .toList();
        origin.complete(member.memberId(), member.leaderId(), others, peers);
    }

    /** Collects what the services for clients need. */
    public ServiceContext newServiceContext(
            MemberContext context,
            OpenedStorage engine,
            ClusterActions cluster,
            CallThreads threads,
            Passwords passwords,
            RandomGenerator random) {
        ServerConfig config = context.config();
        ServerConfig.Requests requests = config.requests();
        Clock clock = context.clock();
        MemoryPlan plan = MemoryPlan.ofProcess();
        StoreQuotas quotas = engine.backendOpener().quotas();
        MemoryBudget memory =
                new MemoryBudget(
                        requests.memoryBytesMax().orElse(plan.budgetBytes()),
                        plan,
                        engine.lessor()::heapBytes,
                        quotas);
        StoreMemory storeMemory =
                memory.isBounded()
                        ? StoreMemory.of(
                                engine.store(),
                                plan,
                                MemberCore::systemMemoryBytes,
                                config.backup().isOn() ? config.backup().bufferBytes() : 0,
                                memory)
                        : StoreMemory.unbounded(engine.store(), quotas);
        // These limits are shared by all stores of the process. Only a store whose policy limits
        // these kinds of memory uses them.
        quotas.of(StoreQuotas.Kind.SETTINGS).setTotalSource(plan::tenantSettingBytes);
        quotas.of(StoreQuotas.Kind.TOKENS).setTotalSource(plan::tenantTokenBytes);
        quotas.of(StoreQuotas.Kind.CALLS).setTotalSource(plan::tenantCallBytes);
        ServiceLimits limits =
                new ServiceLimits(
                        (int) requests.requestBytesMax(),
                        (int) Math.min(requests.txnOpsMax(), Integer.MAX_VALUE),
                        requests.watchProgressNanos(),
                        config.raft().electionMillis() * NANOS_PER_MILLI,
                        config.raft().requestTimeoutNanos());
        new MemoryMetrics(context.metrics())
                .register(memory, storeMemory, consensus::droppedForwardedWrites);
        memory.setTimer(threads.timer());
        SlowCalls slowCalls =
                new SlowCalls(
                        clock, requests.warningUnaryNanos(), context.metrics(), context.log());
        slowCalls.adaptTo(CpuLimit.ofProcess());
        return new ServiceContext(
                new MemberState(
                        consensus.member(),
                        engine.store(),
                        engine.backend(),
                        engine.alarms(),
                        auth,
                        quota,
                        storeMemory,
                        policy.newClientPolicy(engine, auth, memory, limits),
                        config.steward().isReplica(),
                        new OtherStores()),
                cluster,
                threads,
                limits,
                memory,
                new Measurements(
                        clock,
                        context.metrics(),
                        recorder,
                        slowCalls,
                        new CallObservers(call -> Callers.userOf(auth, call), context.log()),
                        context.log()),
                passwords,
                random);
    }

    /** The memory of the machine, or the limit of this process's cgroup. */
    public static long systemMemoryBytes() {
        // The launcher sets this if it knows of a limit that the JVM does not see.
        Long mebibytes = Long.getLong("plinth.memory.mib");
        if (mebibytes != null) {
            return mebibytes << 20;
        }
        return ((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean())
                .getTotalMemorySize();
    }

    /**
     * Wraps the installer, so that it first checks a snapshot for data of the v2 API, and sets a
     * gauge while it runs.
     */
    private static SnapshotInstaller withV2CheckAndGauge(
            SnapshotInstaller installer, V2DataGuard v2Guard, Metrics metrics) {
        Gauge running =
                metrics.gauge(
                        "etcd_server_snapshot_apply_in_progress_total",
                        "1 if the server is applying the incoming snapshot. 0 if none.");
        return snapshot -> {
            Bytes v2Store = snapshot.data();
            if (v2Store != null) {
                v2Guard.checkSnapshot(v2Store.toArray(), "the leader's snapshot");
            }
            running.set(1);
            try {
                return installer.install(snapshot);
            } finally {
                running.set(0);
            }
        };
    }

    private static AuthStore newAuthStore(
            OpenedStorage engine,
            MemberContext context,
            StorePolicy policy,
            RandomGenerator random,
            Passwords passwords)
            throws StartException {
        ServerConfig config = context.config();
        Clock clock = context.clock();
        long ttlNanos = config.auth().tokenTtlNanos();
        AuthLoadCheck.check(engine.backend().get(), MemoryPlan.ofProcess().heapBytes());
        return new AuthStore(
                engine.backend().get(),
                TokenIssuers.newIssuer(
                        config.auth(),
                        policy,
                        () -> new SimpleTokens(ttlNanos, clock, random),
                        clock,
                        context.log()),
                passwords);
    }

    private static Consensus newConsensus(
            OpenedStorage engine,
            MemberContext context,
            StorePolicy policy,
            Consensus.Parts parts,
            MemberHooks hooks,
            MemoryPlan plan,
            LongSupplier fileBytesMax,
            RandomGenerator random)
            throws StartException {
        ServerConfig config = context.config();
        ServerConfig.Raft raft = config.raft();
        OpenedLog openedLog = engine.openedLog();
        StoreQuotas quotas = engine.backendOpener().quotas();
        MemoryQuota logQuota =
                quotas.of(StoreQuotas.Kind.LOG)
                        .setTotalSource(plan::logBytes)
                        .setSharedTotalSource(plan.withKeyspaces()::logBytes);
        try {
            return new Consensus(
                    new Consensus.Settings(
                            raft.tickMillis() * NANOS_PER_MILLI,
                            raft.electionTicks(),
                            raft.isPreVote(),
                            raft.isOneRoundTrip(),
                            WalFiles.wireForm(engine.version().current()),
                            raft.requestTimeoutNanos(),
                            engine.version(),
                            policy.mayBlockRaftLoop(),
                            quotas.of(StoreQuotas.Kind.FORWARDED)
                                    .setTotalSource(plan::proposalBytes)
                                    .setSharedTotalSource(plan.withKeyspaces()::proposalBytes),
                            logQuota,
                            raft.hidesSlowDisk() ? plan.unstoredBytes() : 0,
                            new LogTruncator.Settings(
                                    engine.membership().localId(),
                                    raft.snapshotCount(),
                                    raft.catchUpEntries(),
                                    catchUpBytes(raft, logQuota),
                                    spareBytes(raft, logQuota, engine),
                                    fileBytesMax,
                                    plan.replayBytes(),
                                    /* forcesCheckpoints= */ raft.snapshotCount()
                                            <= engine.backendOpener()
                                                    .options()
                                                    .forceCheckpointSnapshotCountMax())),
                    new Consensus.RecoveredLog(
                            openedLog.snapshotIndex(),
                            openedLog.snapshotTerm(),
                            openedLog.state(),
                            openedLog.entries(),
                            engine.initialPeers()),
                    parts,
                    hooks,
                    new Consensus.Environment(context.clock(), random, context.log()));
        } catch (RaftException e) {
            throw new StartException("raft: " + e.getMessage(), e);
        }
    }

    /** How many bytes of entries may stay in memory for followers that are behind. */
    private static LongSupplier catchUpBytes(ServerConfig.Raft raft, MemoryQuota logQuota) {
        long fixed = raft.catchUpBytes();
        if (fixed <= 0) {
            // No size is configured.
            return logQuota::limitBytes;
        }
        return () -> logQuota.isShared() ? Math.min(fixed, logQuota.limitBytes()) : fixed;
    }

    /** How many bytes of entries stay in memory although no follower is known to lack them. */
    private static LongSupplier spareBytes(
            ServerConfig.Raft raft, MemoryQuota logQuota, OpenedStorage engine) {
        LongSupplier catchUpLimit = catchUpBytes(raft, logQuota);
        if (engine.backendOpener().options().wal().isElastic()
                && engine.openedLog().log() instanceof WalEntryLog files) {
            // The size of an elastic log's segments follows the load. With half a segment as the
            // limit, each segment gets a snapshot, after which its file can be released.
            return () -> Math.min(catchUpLimit.getAsLong(), files.wal().segmentBytes() / 2);
        }
        return raft.catchUpBytes() > 0
                ? catchUpLimit
                : () -> Math.min(catchUpLimit.getAsLong(), LogTruncator.SPARE_BYTES);
    }
}
