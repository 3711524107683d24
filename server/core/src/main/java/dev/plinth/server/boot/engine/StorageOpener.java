package dev.plinth.server.boot.engine;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.config.FeatureGates.Gate;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.apply.V2DataGuard;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberVersion;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.cluster.RaftMembers;
import dev.plinth.server.state.cluster.Versions;
import dev.plinth.server.state.snapshot.ReceivedSnapshots;
import dev.plinth.server.state.storage.BackendOpener;
import dev.plinth.server.state.storage.BackendSlot;
import dev.plinth.server.state.storage.DamageException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.EngineOptions;
import dev.plinth.server.state.storage.ForceNewCluster;
import dev.plinth.server.state.storage.FormerVersion;
import dev.plinth.server.state.storage.LogChecks;
import dev.plinth.server.state.storage.LostLogRecovery;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.OpenedLog;
import dev.plinth.server.state.storage.PageDamage;
import dev.plinth.server.state.storage.SpaceLog;
import dev.plinth.server.state.storage.StartupDefragmentation;
import dev.plinth.server.state.storage.V2Check;
import dev.plinth.server.state.storage.WalFiles;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.WalObserver;
import dev.plinth.walio.WriteAheadLog.ClosedLog;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Opens the storage ({@link OpenedStorage}) of a new, joining or restarted member. It opens the
 * files, checks that they belong together, and reads the state to start from. All access to the
 * system goes through the given disk and clock.
 */
public final class StorageOpener {
    private final ServerConfig config;
    private final EngineOptions options;
    private final Disk disk;
    private final Clock clock;
    private final WalObserver observer;
    private final Log log;

    public StorageOpener(
            ServerConfig config,
            EngineOptions options,
            Disk disk,
            Clock clock,
            WalObserver observer,
            Log log) {
        this.config = config;
        this.options = options;
        this.disk = disk;
        this.clock = clock;
        this.observer = observer;
        this.log = log;
    }

    /**
     * Opens the member's files.
     *
     * @param plan what a member without a log will become; null if it has a log
     * @param parts closes everything that was opened
     * @throws StartException with the message for the operator
     */
    public OpenedStorage open(DataDir dir, @Nullable ClusterPlan plan, RunningParts parts)
            throws StartException {
        return open(dir, plan, /* closedLog= */ null, parts);
    }

    /**
     * Opens the member's files like the method above, but faster if this process takes over the
     * member from an old one.
     *
     * @param closedLog the old process's description of the log that it has just closed; null if
     *     there is none
     */
    public OpenedStorage open(
            DataDir dir,
            @Nullable ClusterPlan plan,
            @Nullable ClosedLog closedLog,
            RunningParts parts)
            throws StartException {
        boolean isRestart = plan == null;
        boolean hadDatabase = dir.hasDatabase();
        PageDamage damage =
                new PageDamage(
                        config.steward().repairsItself() ? MarkFile.ofDamage(disk, dir) : null,
                        log);
        BackendOpener opener = new BackendOpener(config, options, disk, clock, damage, log);
        BackendSlot slot = new BackendSlot(openBackend(opener, dir));
        parts.onClose("database", slot);
        if (isRestart) {
            // This only reads the log, so it does not matter which version's encoding is given.
            finishSnapshotInstall(opener, dir, walFiles(dir, config.compat()), slot);
        }
        Backend backend = slot.get();
        ClusterView stored = Membership.read(backend);
        String knownVersion = knownClusterVersion(dir, plan, stored);
        // The etcd version that the member runs as at first. config.compat() is the highest
        // allowed.
        CompatVersion startVersion = version(() -> stored, knownVersion).current();
        WalFiles files = walFiles(dir, startVersion);
        new StartupDefragmentation(config.storage().startDefragMegabytes(), log)
                .run(backend, clock);
        dir.removeLeftovers();
        LogChecks checks = new LogChecks(backend, dir.database(), log);
        OpenedLog openedLog;
        if (plan == null) {
            openedLog = files.open(backend.consistentIndex(), closedLog);
            parts.onClose("log", openedLog.log());
            // The log must continue where the database ends.
            checks.requireLogCoversDatabase(
                    openedLog, hadDatabase, config.storage().allowsLostLog());
            V2Check.run(
                    new V2DataGuard(config.storage().v2Deprecation(), log),
                    disk,
                    dir.snap(),
                    openedLog.snapshotIndex(),
                    openedLog.entries());
        } else {
            checks.requireNoAppliedEntries(dir.wal());
            openedLog =
                    plan.initialMembers().isEmpty()
                            ? files.create(plan.identity())
                            : files.createForFounder(plan.identity());
            parts.onClose("log", openedLog.log());
        }
        WalMetadata metadata = openedLog.metadata();
        Membership membership =
                new Membership(
                        backend,
                        metadata.memberId(),
                        metadata.clusterId(),
                        config.cluster().learnersMax(),
                        log);
        membership.load();
        RaftMembers raftMembers =
                isRestart ? files.raftMembers(openedLog, Membership.readStored(backend)) : null;
        // The log and the database must belong to the same member.
        checks.requireKnownLogOwner(files, openedLog, membership.view(), raftMembers);
        checks.requireSupportedVersion(membership.view(), config.compat());
        if (raftMembers != null) {
            membership.correct(raftMembers);
        }
        if (plan != null) {
            membership.setListedAtJoin(plan.existingMembers());
        }
        if (isRestart) {
            log.info(
                    "recovered v3 backend",
                    "backend-size-bytes",
                    backend.sizeBytes(),
                    "backend-size",
                    ByteSizes.text(backend.sizeBytes()),
                    "backend-size-in-use-bytes",
                    backend.sizeInUseBytes(),
                    "backend-size-in-use",
                    ByteSizes.text(backend.sizeInUseBytes()));
            membership.logRecovered();
        }
        if (startVersion != config.compat()) {
            log.info(
                    "keeping the cluster's version, so that etcd can still use the data",
                    "cluster-version",
                    startVersion.majorMinor(),
                    "remedy",
                    "once you stay with Plinth, run: plinth ctl upgrade "
                            + config.compat().majorMinor());
        }
        if (isRestart && config.storage().allowsLostLog()) {
            // If the log ends before the state in the database, this begins a new log after that
            // state.
            openedLog =
                    new LostLogRecovery(log)
                            .restartLogAfterDatabase(
                                    backend,
                                    openedLog,
                                    membership.view(),
                                    config.cluster().forceNewCluster());
        }
        if (isRestart && config.cluster().forceNewCluster()) {
            openedLog =
                    new ForceNewCluster(WalFiles.wireForm(startVersion), log)
                            .apply(openedLog, backend, membership.view());
        }
        long beginNanos = clock.monotonicNanos();
        Lessor lessor =
                Lessor.recover(backend, lessorOptions(config, () -> membership.view().version()));
        KeyValueStore store =
                KeyValueStore.open(
                        backend,
                        lessor,
                        new StoreOptions(
                                config.storage().compactionBatch(),
                                config.storage().compactionPauseNanos(),
                                MemoryPlan.ofProcess().indexRebuildBytes(),
                                options.sortBytes()));
        parts.onClose("store", store);
        // The memory for watch events is limited only in a store that spills, which means that it
        // writes large changes to a temporary file.
        if (options.spillBytes() > 0) {
            limitWatchEventMemory(store, opener.quotas().of(StoreQuotas.Kind.REQUESTS));
        }
        store.compactor()
                .observe(new SpaceLog(slot, store.compactor()::deletedEntries, clock, log));
        if (store.compactRevision() >= 0) {
            log.info(
                    "restored last compact revision",
                    "restored-compact-revision",
                    store.compactRevision());
        }
        log.info(
                "kvstore restored",
                "current-rev",
                store.currentRevision(),
                "took",
                GoDuration.format(clock.monotonicNanos() - beginNanos));
        log.info("restore consistentIndex", "index", backend.consistentIndex());
        if (isRestart) {
            log.info(
                    "restarting local member",
                    "cluster-id",
                    MemberIds.text(metadata.clusterId()),
                    "local-member-id",
                    MemberIds.text(metadata.memberId()),
                    "commit-index",
                    openedLog.state().commit());
        } else {
            log.info(
                    "starting local member",
                    "local-member-id",
                    MemberIds.text(metadata.memberId()),
                    "cluster-id",
                    MemberIds.text(metadata.clusterId()));
        }
        return new OpenedStorage(
                slot,
                opener,
                store,
                lessor,
                new AlarmStore(backend),
                membership,
                version(membership::view, knownVersion),
                openedLog,
                plan == null ? List.of() : plan.initialMembers(),
                plan == null ? List.of() : plan.existingMembers());
    }

    /**
     * Returns a version that the cluster is known to have had: for a restart, the version before a
     * downgrade, which {@link FormerVersion} has recorded; for a joining member, the cluster's
     * version. Returns null if there is none. A record that no longer applies is deleted.
     */
    private @Nullable String knownClusterVersion(
            DataDir dir, @Nullable ClusterPlan plan, ClusterView stored) throws StartException {
        CompatVersion storedVersion =
                plan == null && !config.isCompatFixed()
                        ? CompatVersion.ofCluster(stored.version())
                        : null;
        String former = new FormerVersion(disk, dir, log).readOrClear(storedVersion);
        if (former != null && CompatVersion.ofCluster(former) != storedVersion) {
            log.info(
                    "returning to the version before the downgrade, unless that is still enabled",
                    "cluster-version",
                    Versions.majorMinor(former),
                    "remedy",
                    "to keep the lower version, start one member with --compat-version");
        }
        return plan == null ? former : plan.clusterVersion();
    }

    /**
     * Decides which etcd version the member runs as: that of {@code --compat-version} if it is
     * given, otherwise one that follows the cluster's.
     */
    private MemberVersion version(Supplier<ClusterView> cluster, @Nullable String knownVersion) {
        return config.isCompatFixed()
                ? MemberVersion.fixed(config.compat())
                : MemberVersion.following(cluster, knownVersion);
    }

    private WalFiles walFiles(DataDir dir, CompatVersion version) {
        return new WalFiles(
                disk, clock, dir, config, WalFiles.wireForm(version), options.wal(), observer, log);
    }

    private Backend openBackend(BackendOpener opener, DataDir dir) throws StartException {
        try {
            return opener.open(dir.database());
        } catch (RuntimeException e) {
            throw DamageException.forFailedStart(
                    "cannot open database file (%s): %s".formatted(dir.database(), e.getMessage()),
                    e);
        }
    }

    /**
     * Completes the installation of a leader's snapshot. The log may begin at a snapshot whose
     * database was received but not installed before the member stopped.
     */
    private void finishSnapshotInstall(
            BackendOpener opener, DataDir dir, WalFiles files, BackendSlot slot)
            throws StartException {
        // We receive nothing here, so no one needs these metrics.
        ReceivedSnapshots received =
                new ReceivedSnapshots(disk, dir.snap(), log, new Metrics(), clock);
        try {
            // Check this first, because finding the log's beginning means reading the whole log.
            if (!received.hasAny()) {
                return;
            }
            long logStartIndex = files.syncLastSnapshotMark();
            if (slot.get().consistentIndex() >= logStartIndex || !received.has(logStartIndex)) {
                return;
            }
            log.info(
                    "taking over the database of a leader's snapshot",
                    "snapshot-index",
                    logStartIndex);
            slot.get().close();
            received.install(logStartIndex, dir.database());
        } catch (IOException e) {
            throw new StartException(
                    "cannot take over the database of a leader's snapshot: " + e.getMessage(), e);
        }
        slot.set(openBackend(opener, dir));
    }

    /**
     * Ties the memory for watch events to the budget for requests. An event contains its key twice.
     * So the events of a transaction that is too small to spill to disk may still need twice the
     * spill size.
     */
    private void limitWatchEventMemory(KeyValueStore store, MemoryQuota budget) {
        store.watchHub()
                .limitEvents(
                        2L * options.spillBytes(),
                        () ->
                                budget.totalBytes() == 0
                                        ? Long.MAX_VALUE
                                        : budget.limitBytesIfAlone());
        store.watchHub()
                .shareHeap(options.buildTurn(), bytes -> fitsOrReportShortage(budget, bytes));
    }

    /**
     * Whether the budget allows this many bytes; a total of 0 means no limit. If not, reports the
     * shortage to the budget.
     */
    private static boolean fitsOrReportShortage(MemoryQuota budget, long bytes) {
        if (budget.totalBytes() == 0 || bytes <= budget.limitBytes()) {
            return true;
        }
        budget.reportShortage();
        return false;
    }

    static LessorOptions lessorOptions(
            ServerConfig config, Supplier<@Nullable String> clusterVersion) {
        LessorOptions defaults = LessorOptions.DEFAULT;
        // If enabled, the leader records the remaining lifetimes every five minutes, like in etcd.
        boolean isCheckpointing = config.gates().isOn(Gate.LEASE_CHECKPOINT);
        boolean isPersisting = config.gates().isOn(Gate.LEASE_CHECKPOINT_PERSIST);
        return new LessorOptions(
                config.raft().minLeaseSeconds(),
                config.raft().requestTimeoutNanos(),
                defaults.revokesPerRound(),
                isCheckpointing ? 300_000_000_000L : 0,
                () -> isPersisting || storesCheckpoints(clusterVersion.get()));
    }

    /**
     * Since cluster version 3.6, etcd stores the checkpoints of leases in the database, even
     * without the feature gate for that.
     */
    private static boolean storesCheckpoints(@Nullable String clusterVersion) {
        return clusterVersion != null && Versions.compare(clusterVersion, "3.6.0") >= 0;
    }
}
