package dev.plinth.server.boot;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.server.agent.Timers;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.config.FeatureGates.Gate;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.MaintenanceConfig;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.maintenance.AutoCompaction;
import dev.plinth.server.replication.maintenance.IdleShrinker;
import dev.plinth.server.replication.maintenance.LeaseReaper;
import dev.plinth.server.replication.maintenance.MemberPublisher;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.versions.ClusterVersionMonitor;
import dev.plinth.server.replication.versions.DowngradeMonitor;
import dev.plinth.server.replication.versions.MemberVersionPoller;
import dev.plinth.server.replication.versions.QuotaSwitchMonitor;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.snapshot.ReceivedSnapshots;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.FilePurge;
import dev.plinth.server.state.storage.WalEntryLog;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.io.UncheckedIOException;
import org.jspecify.annotations.Nullable;

/**
 * Tasks that a member runs periodically, on one thread: it publishes its name and client URLs,
 * tracks the cluster version, expires leases and tokens, compacts history and purges old files.
 */
final class PeriodicTasks {
    private static final long SECOND = 1_000_000_000L;
    private static final long MILLI = 1_000_000L;

    private final ServerConfig config;
    private final Log log;
    private final Metrics metrics;
    private final Clock clock;
    private final Disk disk;
    private final DataDir dir;
    private final OpenedStorage storage;
    private final ReceivedSnapshots receivedSnapshots;
    private final ServiceContext services;
    private final RemoteCluster remote;

    PeriodicTasks(
            MemberContext context,
            OpenedStorage storage,
            ReceivedSnapshots receivedSnapshots,
            ServiceContext services,
            RemoteCluster remote) {
        this.config = context.config();
        this.log = context.log();
        this.metrics = context.metrics();
        this.clock = context.clock();
        this.disk = context.disk();
        this.dir = context.dir();
        this.storage = storage;
        this.receivedSnapshots = receivedSnapshots;
        this.services = services;
        this.remote = remote;
    }

    /**
     * Adds the tasks that run only for the main store, and not for keyspaces.
     *
     * @param onReady runs once, when the cluster knows the member
     */
    void addMainTasks(Timers timers, QuotaSwitchMonitor quotaSwitch, Runnable onReady) {
        LocalMember local = services.state().member();
        MemberPublisher memberPublisher =
                new MemberPublisher(
                        local,
                        config.identity().name(),
                        ListenUrl.texts(config.cluster().advertiseClient()),
                        config.raft().requestTimeoutNanos(),
                        () -> {
                            // The member has applied its own entry, so it no longer replays old
                            // cluster versions.
                            storage.version().markCaughtUp();
                            quotaSwitch.markCaughtUp();
                            quotaSwitch.check();
                            services.threads().background().execute(onReady);
                        },
                        log);
        MemberVersionPoller poller =
                new MemberVersionPoller(
                        local, versionFetcher(), services.threads().background(), clock, log);
        ClusterVersionMonitor versions = new ClusterVersionMonitor(local, poller, log);
        DowngradeMonitor downgrade =
                new DowngradeMonitor(local, poller, services.cluster().downgrades());
        timers.repeatUntil(10 * MILLI, memberPublisher::tryPublish);
        Runnable updateClusterVersion =
                () -> {
                    poller.pollIfDue();
                    versions.proposeIfNeeded();
                };
        // Clients have to wait for a new cluster's first version. Later ones are not urgent.
        timers.repeatUntil(
                50 * MILLI,
                () -> {
                    updateClusterVersion.run();
                    return local.clusterVersion() != null;
                });
        timers.every(500 * MILLI, updateClusterVersion);
        quotaSwitch.register(metrics);
        timers.every(500 * MILLI, quotaSwitch::check);
        long downgradeCheckNanos = config.maintenance().downgradeCheckNanos();
        if (downgradeCheckNanos > 0) {
            timers.every(downgradeCheckNanos, downgrade::finishIfComplete);
        }
    }

    /**
     * Creates the tasks that run for the main store and for each keyspace. One thread runs them.
     *
     * @param auth the member's users, roles and tokens
     */
    Timers createTimers(Consensus consensus, AuthStore auth, CorruptionCheckScheduler corruption) {
        LocalMember local = services.state().member();
        LeaseReaper leases =
                new LeaseReaper(
                        local,
                        storage.lessor(),
                        auth::root,
                        config.gates().isOn(Gate.PRIORITY_REQUEST),
                        clock,
                        log);
        metrics.counter(
                "etcd_debugging_server_lease_expired_total",
                "The total number of expired leases.",
                leases::expiredCount);
        metrics.gauge(
                "etcd_debugging_auth_revision",
                "The current revision of auth store.",
                auth::revision);
        Timers timers = new Timers(clock);
        consensus.onActivity(timers::noteActivity);
        timers.every(500 * MILLI, leases::processDueLeases);
        // An idle keyspace runs its tasks rarely, but must wake up when a lease is due.
        timers.addSleepLimit(() -> storage.lessor().idleNanos(clock.monotonicNanos()));
        timers.every(500 * MILLI, services.memory().quotas()::refresh);
        timers.every(SECOND, auth.tokens()::removeExpired);
        timers.every(
                SECOND,
                () ->
                        storage.backend()
                                .get()
                                .committer()
                                .expireChecksIfDue(clock.monotonicNanos()));
        AutoCompaction compaction = autoCompaction(local);
        if (compaction != null) {
            timers.every(compaction.intervalNanos(), compaction::compactIfDue);
        }
        long snapshotsMax = config.storage().snapshotsMax();
        FilePurge snapshotPurge = new FilePurge(disk, dir.snap(), "snap", snapshotsMax, log);
        FilePurge databasePurge = new FilePurge(disk, dir.snap(), "snap.db", snapshotsMax, log);
        corruption.schedulePeriodicChecks(timers, services.threads().computations());
        IdleShrinker shrinker =
                storage.openedLog().log() instanceof WalEntryLog files
                        ? new IdleShrinker(files.wal(), consensus, storage.backend())
                        : null;
        timers.every(30 * SECOND, () -> purge(snapshotPurge, databasePurge, shrinker));
        timers.every(30 * SECOND, () -> services.memory().quotas().disk().measure());
        return timers;
    }

    private @Nullable AutoCompaction autoCompaction(LocalMember local) {
        MaintenanceConfig settings = config.maintenance();
        KeyValueStore store = storage.store();
        if (settings.keptNanos() > 0) {
            return AutoCompaction.periodic(
                    local, store::currentRevision, clock, log, settings.keptNanos());
        }
        if (settings.keptRevisions() > 0) {
            return AutoCompaction.byRevision(
                    local, store::currentRevision, clock, log, settings.keptRevisions());
        }
        return null;
    }

    /** Returns a function that asks another member for its server version. */
    private MemberVersionPoller.VersionClient versionFetcher() {
        long timeoutNanos = config.raft().requestTimeoutNanos();
        return other -> {
            var versions = remote.versions(other.peerUrls(), timeoutNanos);
            return versions == null ? null : versions.server();
        };
    }

    /**
     * Deletes old snapshots and log segments. The shrinker frees what an idle store no longer
     * needs.
     */
    private void purge(
            FilePurge snapshotPurge, FilePurge databasePurge, @Nullable IdleShrinker shrinker) {
        try {
            if (shrinker != null) {
                shrinker.shrinkUnlessBusy();
            }
            snapshotPurge.run();
            databasePurge.run();
            // Delete each database that a leader has sent, if it is older than this member's state.
            receivedSnapshots.removeBelow(storage.backend().get().consistentIndex());
            // 0 means no limit, as for the snapshots.
            int walsMax = (int) Math.min(config.storage().walsMax(), Integer.MAX_VALUE);
            if (storage.openedLog().log() instanceof WalEntryLog walLog && walsMax > 0) {
                for (var path : walLog.wal().purge(walsMax)) {
                    log.info("purged", "path", path.toString());
                }
            }
        } catch (PosixException e) {
            if (e.errno() != Errno.EMFILE && e.errno() != Errno.ENFILE) {
                throw new UncheckedIOException("failed to purge files: " + e.getMessage(), e);
            }
            // Nothing is wrong with the files, and old ones can wait for the next round.
            log.warn("too many open files; not purging now", "error", e.getMessage());
        } catch (IOException e) {
            throw new UncheckedIOException("failed to purge files: " + e.getMessage(), e);
        }
    }
}
