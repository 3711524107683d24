package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.memory.KeyspaceEngines;
import dev.plinth.keyspaces.policy.KeyspacePolicy;
import dev.plinth.keyspaces.threads.SharedThreads;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.boot.engine.Engine;
import dev.plinth.server.boot.engine.EngineOpener;
import dev.plinth.server.boot.engine.MemberContext;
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
import dev.plinth.server.observability.LogMetrics;
import dev.plinth.server.observability.Metrics;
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
 * Implements {@link Replicas} on a member's disk: it makes, opens and deletes the files of
 * replicas, and keeps track of those that run.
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

    private final ReplicaContext shared;

    /** The main store's context, but with a disk that deletes large files in steps. */
    private final MemberContext main;

    private final IncrementalDeleter deleter;
    private final Runnable stopThreads;
    private final ReplicaFolders folders;
    private final WarningLimit warnings;

    /** Limits how many slow calls all replicas together log. */
    private final SlowCalls.SharedLimit slowCalls = new SlowCalls.SharedLimit();

    private final SharedWatchdog watchdog;

    /** The keyspaces whose files a replica has open, or that a method is changing. */
    private final Set<Long> inUse = ConcurrentHashMap.newKeySet();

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
                        member.sockets(),
                        Runtime.getRuntime().availableProcessors(),
                        main.around().clock());
        MemberReplicas replicas =
                new MemberReplicas(
                        new ReplicaContext(
                                main.around(),
                                main.membership()::view,
                                network,
                                threads,
                                engines,
                                new SecureRandom(),
                                List.of(new InsightProvider()),
                                member.services().scheduler().fairness(),
                                member::forKeyspace),
                        threads::close);
        main.membership().onChange(replicas::mainChanged);
        replicas.shareWatchdogWith(main, member.services().state().others());
        return replicas;
    }

    /**
     * Creates an instance in which no replica runs yet. If the member was started with {@code
     * --force-new-cluster}, this marks each existing replica to become its group's only member too.
     *
     * @param stopThreads runs when this is closed
     */
    public MemberReplicas(ReplicaContext shared, Runnable stopThreads) throws StartException {
        this.shared = shared;
        MemberContext own = shared.main();
        IncrementalDeleter made =
                IncrementalDeleter.on(
                        shared.threads(),
                        own.disk(),
                        ReplicaFolders.parents(own.dir()),
                        own.clock(),
                        own.log());
        this.deleter = made;
        Disk disk = new IncrementalDeletionDisk(own.disk(), () -> made);
        this.main =
                new MemberContext(
                        own.config(), own.dir(), disk, own.clock(), own.metrics(), own.log());
        this.stopThreads = stopThreads;
        this.folders = new ReplicaFolders(main);
        this.warnings = new WarningLimit(main.clock(), main.log());
        this.watchdog =
                new SharedWatchdog(main.clock(), main.config().raft().requestTimeoutNanos());
        this.lastMainVersion = shared.version();
        if (main.config().cluster().forceNewCluster()) {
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
        watchdog.watch(mainStore);
        others.watchDiskWith(watchdog::complaint);
    }

    public IncrementalDeleter deleter() {
        return deleter;
    }

    /**
     * Passes a new cluster version of the main store on to the replicas. Call this when it may have
     * changed, from one thread at a time.
     */
    public void mainChanged() {
        CompatVersion now = shared.version();
        if (now != lastMainVersion) {
            lastMainVersion = now;
            running.values().forEach(RunningReplica::mainVersionChanged);
        }
    }

    @Override
    public void found(Keyspace keyspace, long replicaId, @Nullable Path snapshot)
            throws StartException {
        InitialFiles files = initialFiles(keyspace, replicaId);
        ClusterMember founder =
                new ClusterMember(
                        replicaId,
                        main.config().identity().name(),
                        peerUrls(replicaId),
                        ClientUrls.of(
                                keyspace.address(),
                                main.config().cluster().advertiseClient(),
                                main.config().listeners().client()),
                        /* isLearner= */ false);
        create(
                keyspace,
                replicaId,
                dir -> {
                    if (snapshot == null) {
                        files.empty(dir, founder);
                    } else {
                        files.fromSnapshot(
                                dir,
                                founder,
                                snapshot,
                                new SnapshotCheck(
                                        shared.engines().totalBytes(Kind.SETTINGS),
                                        shared.engines().totalBytes(Kind.LEASES),
                                        shared.engines().totalBytes(Kind.INDEX)),
                                new ThrottledDisk(
                                        main.disk(), main.clock(), LockSupport::parkNanos));
                    }
                });
    }

    /**
     * Returns the member's peer URLs as the cluster knows them. An operator may have changed them
     * there, and not in the flags.
     */
    private List<String> peerUrls(long replicaId) {
        return shared.members().get().list().stream()
                .filter(member -> ReplicaIds.isOn(replicaId, member.id()))
                .map(ClusterMember::peerUrls)
                .findAny()
                .orElse(ListenUrl.texts(main.config().cluster().advertisePeer()));
    }

    @Override
    public void prepare(Keyspace keyspace, long replicaId) throws StartException {
        create(keyspace, replicaId, initialFiles(keyspace, replicaId)::joining);
    }

    private InitialFiles initialFiles(Keyspace keyspace, long replicaId) {
        return new InitialFiles(
                main.disk(),
                main.clock(),
                shared.engines().options().wal(),
                new WalMetadata(replicaId, keyspace.clusterId()),
                Objects.requireNonNullElse(shared.version(), main.config().compat()));
    }

    private void create(Keyspace keyspace, long replicaId, ReplicaFolders.Content content)
            throws StartException {
        markInUse(keyspace);
        try {
            folders.create(keyspace, replicaId, content);
        } catch (IOException | DatabaseException e) {
            throw new StartException(
                    "cannot make the files of keyspace " + keyspace.name() + ": " + e.getMessage(),
                    e);
        } finally {
            inUse.remove(keyspace.clusterId());
        }
    }

    private void markInUse(Keyspace keyspace) throws StartException {
        if (!inUse.add(keyspace.clusterId())) {
            throw new StartException(directory(keyspace) + " is in use");
        }
    }

    @Override
    public OptionalLong storedId(Keyspace keyspace) throws StartException {
        try {
            return folders.storedId(keyspace);
        } catch (IOException e) {
            throw new StartException(
                    "cannot read " + directory(keyspace) + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void checkFiles(Keyspace keyspace, long replicaId) throws StartException {
        Disk disk = main.disk();
        Path data = directory(keyspace);
        try {
            DataDir dir =
                    new DataDir(disk, data, folders.separateLog(keyspace, replicaId), main.log());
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
            throw DamageException.of("cannot open " + data + ": " + e.getMessage(), e);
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
        if (shared.engines().lacksRoom(clusterId)) {
            throw new StartException(RunningReplica.NO_ROOM);
        }
        ReplicaLifecycle life = new ReplicaLifecycle(keyspace.name(), main, warnings, onChange);
        RunningParts parts = new RunningParts(life.log());
        markInUse(keyspace);
        parts.onClose(
                "directory",
                () -> {
                    running.remove(clusterId);
                    inUse.remove(clusterId);
                });
        parts.onClose("files", life.disk());
        boolean hasStarted = false;
        try {
            RunningReplica replica = start(keyspace, life, parts);
            slowCalls.add(replica.services().measurements().slowCalls());
            running.put(clusterId, replica);
            // The main store's version may have changed during the start.
            replica.mainVersionChanged();
            hasStarted = true;
            return replica;
        } catch (IOException | RuntimeException e) {
            throw DamageException.of(
                    "cannot open " + directory(keyspace) + ": " + e.getMessage(), e);
        } finally {
            if (!hasStarted) {
                life.closing();
                parts.close();
            }
        }
    }

    private RunningReplica start(Keyspace keyspace, ReplicaLifecycle life, RunningParts parts)
            throws IOException, StartException {
        Path data = directory(keyspace);
        long id =
                storedId(keyspace).orElseThrow(() -> new StartException(data + " does not exist"));
        Path separateLog = folders.separateLog(keyspace, id);
        DataDir dir = new DataDir(life.disk(), data, separateLog, life.log());
        requireLogAndSnap(life.disk(), dir);
        // Make the directories' entries durable, but only in these directories, because a start
        // spends most of its time in syncs. Opening the log
        // syncs its own directory and that directory's parent.
        LostPages.restoreNames(life.disk(), dir.snap());
        if (separateLog != null) {
            LostPages.restoreNames(life.disk(), dir.member());
        }
        ServerConfig.Identity identity =
                new ServerConfig.Identity(
                        main.config().identity().name(),
                        data,
                        separateLog,
                        /* wasDataDirDefaulted= */ false,
                        keyspace.clusterId());
        boolean isMarked = folders.isMarkedForced(keyspace);
        // The mark of --force-new-cluster makes the replica its group's only member. But a replica
        // that has never heard from its group must not become an empty keyspace.
        boolean isForced = isMarked && hasEntries(dir);
        ServerConfig config = main.config().forKeyspace(identity, keyspace.quotaBytes(), isForced);
        MemberContext context =
                new MemberContext(
                        config, dir, life.disk(), main.clock(), new Metrics(), life.log());
        Engine engine =
                new EngineOpener(
                                config,
                                shared.engines().options(),
                                context.disk(),
                                context.clock(),
                                new LogMetrics(context.metrics()),
                                context.log())
                        .open(dir, /* plan= */ null, parts);
        WalMetadata owner = engine.found().metadata();
        if (!owner.equals(new WalMetadata(id, keyspace.clusterId()))) {
            throw new DamageException(
                    "the log in %s belongs to member %s of cluster %s"
                            .formatted(
                                    dir.wal(),
                                    MemberIds.text(owner.memberId()),
                                    MemberIds.text(owner.clusterId())));
        }
        if (isMarked) {
            folders.unmarkForced(keyspace);
            life.log()
                    .warn(
                            isForced
                                    ? "made this replica the only member of its group"
                                    : "this replica has no data, so it cannot go on without the other members");
        }
        // join gives the replica its share of the memory and the disk.
        KeyspacePolicy policy =
                new KeyspacePolicy(keyspace.clusterId(), shared.engines().join(engine, dir, parts));
        return new RunningReplica(shared, watchdog, keyspace, context, policy, engine, life, parts);
    }

    /**
     * Whether the replica's log has a snapshot or any entry. This opens the log and closes it
     * again.
     */
    private boolean hasEntries(DataDir dir) throws IOException, StartException {
        // Log the info lines at debug level, because the log is opened again right afterwards.
        Log quiet = main.log().scoped("data-dir", dir.root().toString(), LogLevel.INFO::equals);
        OpenedLog found =
                new WalFiles(
                                main.disk(),
                                main.clock(),
                                dir,
                                main.config(),
                                WalFiles.form(main.config().compat()),
                                shared.engines().options().wal(),
                                WalObserver.NONE,
                                quiet)
                        .open(/* requiredIndex= */ 0);
        found.log().close();
        return found.snapshotIndex() > 0 || !found.entries().isEmpty();
    }

    @Override
    public Set<Long> stored() throws IOException {
        return folders.stored();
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
            inUse.remove(clusterId);
        }
    }

    @Override
    public void delete(long clusterId) throws IOException {
        markInUseById(clusterId);
        try {
            folders.delete(clusterId);
        } finally {
            inUse.remove(clusterId);
        }
    }

    private void markInUseById(long clusterId) throws IOException {
        if (!inUse.add(clusterId)) {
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
