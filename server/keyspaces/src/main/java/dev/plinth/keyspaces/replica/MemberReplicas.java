package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.memory.KeyspaceEngines;
import dev.plinth.keyspaces.policy.KeyspacePolicy;
import dev.plinth.keyspaces.threads.SharedThreads;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.boot.engine.StorageOpener;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.clients.call.OtherStores;
import dev.plinth.server.clients.call.SlowCalls;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.diagnostics.InsightProvider;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.observability.WalMetrics;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.DamageException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.OpenedLog;
import dev.plinth.server.state.storage.WalFiles;
import dev.plinth.server.state.storage.WalMetadata;
import dev.plinth.walio.SnapshotMarks;
import dev.plinth.walio.WalObserver;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LostPages;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Creates, opens and deletes the files of this member's keyspace replicas, and keeps track of the
 * replicas that run.
 */
public final class MemberReplicas implements Replicas, AutoCloseable {
    /**
     * The options with which {@link #checkFiles} opens a database: it only reads, and does not wait
     * for a lock.
     */
    private static final Options ONLY_META_PAGES =
            Options.etcd()
                    .withReadOnly(true)
                    .withInitialMapBytes(0)
                    .withPopulate(false)
                    .withLockTimeout(Duration.ZERO);

    private final ReplicaContext sharedContext;

    /** The main store's context, but with a disk that deletes large files in steps. */
    private final MemberContext mainContext;

    private final IncrementalDeleter deleter;
    private final Runnable stopThreads;
    private final ReplicaFolders folders;
    private final WarningLimit warnings;

    /** Limits how many slow calls all replicas together log. */
    private final SlowCalls.SharedLimit slowCalls = new SlowCalls.SharedLimit();

    private final SharedWatchdog watchdog;

    /** The keyspaces whose files a replica has open, or that a method is changing. */
    private final Set<Long> clusterIdsInUse = ConcurrentHashMap.newKeySet();

    private final Map<Long, RunningReplica> running = new ConcurrentHashMap<>();
    private volatile @Nullable CompatVersion lastMainVersion;

    /**
     * Creates the instance for a real member, with threads that its replicas share. It starts no
     * thread before a replica needs one.
     *
     * @param member the main store, whose services must exist already
     */
    public static MemberReplicas of(
            RunningMember member, ReplicaNetwork network, KeyspaceEngines engines)
            throws StartException {
        OpenedMember main = member.opened();
        SharedThreads threads =
                new SharedThreads(
                        member.eventLoops(),
                        Runtime.getRuntime().availableProcessors(),
                        main.context().clock());
        MemberReplicas replicas =
                new MemberReplicas(
                        new ReplicaContext(
                                main.context(),
                                main.membership()::view,
                                network,
                                threads,
                                engines,
                                new SecureRandom(),
                                List.of(new InsightProvider()),
                                member.services().scheduler().fairness(),
                                member::forKeyspace),
                        threads::close);
        main.membership().onChange(replicas::propagateMainVersion);
        replicas.shareWatchdogWith(main, member.services().state().otherStores());
        return replicas;
    }

    /**
     * Creates an instance in which no replica runs yet. If the member was started with {@code
     * --force-new-cluster}, this marks each existing replica to become its group's only member too.
     *
     * @param stopThreads runs when this is closed
     */
    public MemberReplicas(ReplicaContext sharedContext, Runnable stopThreads)
            throws StartException {
        this.sharedContext = sharedContext;
        MemberContext originalContext = sharedContext.main();
        IncrementalDeleter newDeleter =
                IncrementalDeleter.onSharedThreads(
                        sharedContext.threads(),
                        originalContext.disk(),
                        ReplicaFolders.rootFolders(originalContext.dir()),
                        originalContext.clock(),
                        originalContext.log());
        this.deleter = newDeleter;
        Disk disk = new IncrementalDeletionDisk(originalContext.disk(), () -> newDeleter);
        this.mainContext =
                new MemberContext(
                        originalContext.config(),
                        originalContext.dir(),
                        disk,
                        originalContext.clock(),
                        originalContext.metrics(),
                        originalContext.log(),
                        originalContext.isProvisional());
        this.stopThreads = stopThreads;
        this.folders = new ReplicaFolders(mainContext);
        this.warnings = new WarningLimit(mainContext.clock(), mainContext.log());
        this.watchdog =
                new SharedWatchdog(
                        mainContext.clock(), mainContext.config().raft().requestTimeoutNanos());
        this.lastMainVersion = sharedContext.mainClusterVersion();
        if (mainContext.config().cluster().forceNewCluster()) {
            try {
                folders.markAllForced();
            } catch (IOException e) {
                throw new StartException(
                        "cannot force new clusters for the keyspaces: " + e.getMessage(), e);
            }
        }
    }

    /** Lets the main store and the replicas learn from each other that the disk hangs. */
    public void shareWatchdogWith(OpenedMember mainStore, OtherStores others) {
        watchdog.watchMainStore(mainStore);
        others.setLogs(watchdog);
    }

    public IncrementalDeleter deleter() {
        return deleter;
    }

    /**
     * Passes a new cluster version of the main store on to the replicas. Call this when it may have
     * changed, from one thread at a time.
     */
    public void propagateMainVersion() {
        CompatVersion currentVersion = sharedContext.mainClusterVersion();
        if (currentVersion != lastMainVersion) {
            lastMainVersion = currentVersion;
            running.values().forEach(RunningReplica::mainVersionChanged);
        }
    }

    @Override
    public void createFounderFiles(Keyspace keyspace, long replicaId, @Nullable Path snapshot)
            throws StartException {
        InitialFiles files = initialFiles(keyspace, replicaId);
        ClusterMember founder =
                new ClusterMember(
                        replicaId,
                        mainContext.config().identity().name(),
                        peerUrls(replicaId),
                        ClientUrls.of(
                                keyspace.address(),
                                mainContext.config().cluster().advertiseClient(),
                                mainContext.config().listeners().client()),
                        /* isLearner= */ false);
        create(
                keyspace,
                replicaId,
                dir -> {
                    if (snapshot == null) {
                        files.writeForEmptyKeyspace(dir, founder);
                    } else {
                        files.writeFromSnapshot(
                                dir,
                                founder,
                                snapshot,
                                new SnapshotCheck(
                                        sharedContext.engines().totalBytes(Kind.SETTINGS),
                                        sharedContext.engines().totalBytes(Kind.LEASES),
                                        sharedContext.engines().totalBytes(Kind.INDEX)),
                                new ThrottledDisk(
                                        mainContext.disk(),
                                        mainContext.clock(),
                                        LockSupport::parkNanos));
                    }
                });
    }

    /**
     * Returns the member's peer URLs from the cluster's member list, because an operator may have
     * updated that list without changing the flags.
     */
    private List<String> peerUrls(long replicaId) {
        return sharedContext.members().get().list().stream()
                .filter(member -> ReplicaIds.isOnMember(replicaId, member.id()))
                .map(ClusterMember::peerUrls)
                .findAny()
                .orElse(ListenUrl.texts(mainContext.config().cluster().advertisePeer()));
    }

    @Override
    public void createEmptyFiles(Keyspace keyspace, long replicaId) throws StartException {
        create(keyspace, replicaId, initialFiles(keyspace, replicaId)::writeForJoining);
    }

    private InitialFiles initialFiles(Keyspace keyspace, long replicaId) {
        return new InitialFiles(
                mainContext.disk(),
                mainContext.clock(),
                sharedContext.engines().options().wal(),
                new WalMetadata(replicaId, keyspace.clusterId()),
                Objects.requireNonNullElse(
                        sharedContext.mainClusterVersion(), mainContext.config().compat()));
    }

    private void create(Keyspace keyspace, long replicaId, ReplicaFolders.ContentWriter content)
            throws StartException {
        markInUse(keyspace);
        try {
            folders.create(keyspace, replicaId, content);
        } catch (IOException | DatabaseException e) {
            throw new StartException(
                    "cannot make the files of keyspace " + keyspace.name() + ": " + e.getMessage(),
                    e);
        } finally {
            clusterIdsInUse.remove(keyspace.clusterId());
        }
    }

    private void markInUse(Keyspace keyspace) throws StartException {
        if (!clusterIdsInUse.add(keyspace.clusterId())) {
            throw new StartException(directory(keyspace) + " is in use");
        }
    }

    @Override
    public OptionalLong storedReplicaId(Keyspace keyspace) throws StartException {
        try {
            return folders.storedReplicaId(keyspace);
        } catch (IOException e) {
            throw new StartException(
                    "cannot read " + directory(keyspace) + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void checkFiles(Keyspace keyspace, long replicaId) throws StartException {
        Disk disk = mainContext.disk();
        Path data = directory(keyspace);
        try {
            DataDir dir =
                    new DataDir(
                            disk,
                            data,
                            folders.separateLog(keyspace, replicaId),
                            mainContext.log());
            requireLogAndSnap(disk, dir);
            if (dir.hasDatabase() && disk.status(dir.database()).sizeBytes() > 0) {
                Database.open(disk, dir.database(), ONLY_META_PAGES).close();
            } else if (SnapshotMarks.valid(disk, dir.wal()).stream()
                    .anyMatch(mark -> mark.index() > 0)) {
                // A missing database can only be rebuilt from a log without a snapshot, such as
                // that of a replica that has not joined yet.
                throw new DamageException(dir.database() + " is missing or empty");
            }
        } catch (IOException | RuntimeException e) {
            throw DamageException.forFailedStart("cannot open " + data + ": " + e.getMessage(), e);
        }
    }

    private static void requireLogAndSnap(Disk disk, DataDir dir)
            throws IOException, StartException {
        if (!dir.hasWal()) {
            throw new DamageException("there is no log in " + dir.wal());
        }
        if (!disk.exists(dir.snap())) {
            throw new DamageException(dir.snap() + " is missing");
        }
    }

    @Override
    public Replica open(Keyspace keyspace, Runnable onChange) throws StartException {
        long clusterId = keyspace.clusterId();
        if (sharedContext.engines().mustStayStoppedForDiskSpace(clusterId)) {
            throw new StartException(RunningReplica.NO_ROOM);
        }
        ReplicaLifecycle lifecycle =
                new ReplicaLifecycle(keyspace.name(), mainContext, warnings, onChange);
        RunningParts parts = new RunningParts(lifecycle.log());
        markInUse(keyspace);
        parts.onClose(
                "directory",
                () -> {
                    running.remove(clusterId);
                    clusterIdsInUse.remove(clusterId);
                });
        parts.onClose("files", lifecycle.disk());
        boolean hasStarted = false;
        try {
            RunningReplica replica = start(keyspace, lifecycle, parts);
            slowCalls.add(replica.services().measurements().slowCalls());
            running.put(clusterId, replica);
            // The main store's version may have changed during the start.
            replica.mainVersionChanged();
            hasStarted = true;
            return replica;
        } catch (IOException | RuntimeException e) {
            throw DamageException.forFailedStart(
                    "cannot open " + directory(keyspace) + ": " + e.getMessage(), e);
        } finally {
            if (!hasStarted) {
                lifecycle.markClosing();
                parts.close();
            }
        }
    }

    private RunningReplica start(Keyspace keyspace, ReplicaLifecycle lifecycle, RunningParts parts)
            throws IOException, StartException {
        Path data = directory(keyspace);
        long id =
                storedReplicaId(keyspace)
                        .orElseThrow(() -> new StartException(data + " does not exist"));
        Path separateLog = folders.separateLog(keyspace, id);
        DataDir dir = new DataDir(lifecycle.disk(), data, separateLog, lifecycle.log());
        requireLogAndSnap(lifecycle.disk(), dir);
        // Make the directory entries durable. A start spends most of its time in syncs, so skip the
        // log's directory and its parent, which are synced when the log is opened.
        LostPages.restoreNames(lifecycle.disk(), dir.snap());
        if (separateLog != null) {
            LostPages.restoreNames(lifecycle.disk(), dir.member());
        }
        ServerConfig.Identity identity =
                new ServerConfig.Identity(
                        mainContext.config().identity().name(),
                        data,
                        separateLog,
                        /* wasDataDirDefaulted= */ false,
                        keyspace.clusterId());
        boolean hasForceMark = folders.isMarkedForced(keyspace);
        // The mark of --force-new-cluster makes the replica its group's only member. Ignore the
        // mark if the replica has never received an entry, because the keyspace would then be
        // empty.
        boolean forcesNewCluster = hasForceMark && hasEntries(dir);
        ServerConfig config =
                mainContext.config().forKeyspace(identity, keyspace.quotaBytes(), forcesNewCluster);
        MemberContext context =
                new MemberContext(
                        config,
                        dir,
                        lifecycle.disk(),
                        mainContext.clock(),
                        new Metrics(),
                        lifecycle.log(),
                        mainContext.isProvisional());
        OpenedStorage engine =
                new StorageOpener(
                                config,
                                sharedContext.engines().options(),
                                context.disk(),
                                context.clock(),
                                new WalMetrics(context.metrics()),
                                context.log())
                        .open(dir, /* plan= */ null, parts);
        WalMetadata owner = engine.openedLog().metadata();
        if (!owner.equals(new WalMetadata(id, keyspace.clusterId()))) {
            throw new DamageException(
                    "the log in %s belongs to member %s of cluster %s"
                            .formatted(
                                    dir.wal(),
                                    MemberIds.text(owner.memberId()),
                                    MemberIds.text(owner.clusterId())));
        }
        if (hasForceMark) {
            folders.unmarkForced(keyspace);
            lifecycle
                    .log()
                    .warn(
                            forcesNewCluster
                                    ? "made this replica the only member of its group"
                                    : "this replica has no data, so it cannot go on without the other members");
        }
        // This also gives the replica its share of the memory and the disk.
        KeyspacePolicy policy =
                new KeyspacePolicy(
                        keyspace.clusterId(),
                        sharedContext.engines().addReplica(engine, dir, parts));
        return new RunningReplica(
                sharedContext, watchdog, keyspace, context, policy, engine, lifecycle, parts);
    }

    /**
     * Whether the replica's log has a snapshot or any entry. This opens the log and closes it
     * again.
     */
    private boolean hasEntries(DataDir dir) throws IOException, StartException {
        // Log the info lines at debug level, because the log is opened again right afterwards.
        Log quiet =
                mainContext.log().scoped("data-dir", dir.root().toString(), LogLevel.INFO::equals);
        OpenedLog opened =
                new WalFiles(
                                mainContext.disk(),
                                mainContext.clock(),
                                dir,
                                mainContext.config(),
                                WalFiles.wireForm(mainContext.config().compat()),
                                sharedContext.engines().options().wal(),
                                WalObserver.NONE,
                                quiet)
                        .open(/* requiredIndex= */ 0);
        opened.log().close();
        return opened.snapshotIndex() > 0 || !opened.entries().isEmpty();
    }

    @Override
    public Set<Long> storedClusterIds() throws IOException {
        return folders.storedClusterIds();
    }

    @Override
    public Path directory(Keyspace keyspace) {
        return folders.directory(keyspace);
    }

    @Override
    public void setAside(long clusterId) throws IOException {
        markInUseById(clusterId);
        try {
            folders.setAside(clusterId);
        } finally {
            clusterIdsInUse.remove(clusterId);
        }
    }

    @Override
    public void delete(long clusterId) throws IOException {
        markInUseById(clusterId);
        try {
            folders.delete(clusterId);
        } finally {
            clusterIdsInUse.remove(clusterId);
        }
    }

    private void markInUseById(long clusterId) throws IOException {
        if (!clusterIdsInUse.add(clusterId)) {
            throw new IOException(
                    "the files of keyspace " + MemberIds.text(clusterId) + " are in use");
        }
    }

    /** Closes the replicas that are still open, one after the other, and ends the threads. */
    @Override
    public void close() {
        running.values().forEach(Replica::close);
        deleter.close();
        stopThreads.run();
    }
}
