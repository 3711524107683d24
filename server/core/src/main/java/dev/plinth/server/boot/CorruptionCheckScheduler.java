package dev.plinth.server.boot;

import dev.plinth.mvcc.HashResult;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.agent.Timers;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.config.FeatureGates.Gate;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.hashes.CorruptionChecks;
import dev.plinth.server.replication.hashes.PeerHashes;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.text.GoDuration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Runs the {@link CorruptionChecks}, which compare the members' keys: once after a restart, and
 * periodically on the leader and on learners. Flags and feature gates decide which checks run, and
 * how often.
 */
final class CorruptionCheckScheduler {
    /**
     * After about this time, an idle keyspace repeats a check although its data has not changed.
     */
    private static final long RECHECK_NANOS = TimeUnit.HOURS.toNanos(6);

    private interface Check {
        void run() throws InterruptedException, MvccException;
    }

    private final ServerConfig config;
    private final LocalMember member;
    private final CorruptionChecks checks;
    private final Log log;

    CorruptionCheckScheduler(
            ServerConfig config,
            LocalMember member,
            OpenedStorage storage,
            RemoteCluster remote,
            Log log) {
        this(config, member, checks(config, member, storage, remote, log), log);
    }

    CorruptionCheckScheduler(
            ServerConfig config, LocalMember member, CorruptionChecks checks, Log log) {
        this.config = config;
        this.member = member;
        this.checks = checks;
        this.log = log;
    }

    private static CorruptionChecks checks(
            ServerConfig config,
            LocalMember member,
            OpenedStorage storage,
            RemoteCluster remote,
            Log log) {
        KeyValueStore store = storage.store();
        long timeoutNanos = config.raft().requestTimeoutNanos();
        return new CorruptionChecks(
                member,
                new CorruptionChecks.LocalHashes() {
                    @Override
                    public HashResult hash(long revision) throws MvccException {
                        return store.hashKv(revision);
                    }

                    @Override
                    public List<HashResult> compactionHashes() {
                        return store.compactionHashes();
                    }

                    @Override
                    public void markWrong() {
                        storage.alarms().markOwnKeysWrong();
                    }
                },
                new PeerHashes(
                        member,
                        (other, revision) ->
                                remote.hash(other, member.clusterId(), revision, timeoutNanos)),
                timeoutNanos,
                log);
    }

    /**
     * Compares the keys of a restarted member with the others', if the feature gate is enabled.
     *
     * @throws StartException if they differ
     */
    void checkAtStart(boolean isRestart) throws StartException {
        if (!isRestart || !config.gates().isOn(Gate.INITIAL_CORRUPT_CHECK)) {
            return;
        }
        log.info(
                "starting initial corruption check",
                "local-member-id",
                MemberIds.text(member.memberId()),
                "timeout",
                GoDuration.format(config.raft().requestTimeoutNanos()));
        try {
            if (!checks.isConsistentAtStart()) {
                throw new StartException(
                        MemberIds.text(member.memberId()) + " found data inconsistency with peers");
            }
            log.info(
                    "initial corruption checking passed; no corruption",
                    "local-member-id",
                    MemberIds.text(member.memberId()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartException("interrupted during the initial corruption check", e);
        } catch (MvccException e) {
            throw new StartException("initial corruption check: " + e.getMessage(), e);
        } catch (DatabaseException.Corrupted e) {
            // Hashing has reached a damaged page. Reads of that page fail and return no wrong data,
            // so the member may serve the rest.
            log.warn("skipped the initial corruption check", "error", e.getMessage());
        }
    }

    /**
     * Schedules the periodic checks: one hashes all current keys, the other only compares the
     * hashes that compactions have computed.
     */
    void schedulePeriodicChecks(Timers timers, Executor background) {
        long fullCheckIntervalNanos = config.maintenance().corruptCheckNanos();
        if (fullCheckIntervalNanos > 0) {
            log.info(
                    "enabled corruption checking",
                    "local-member-id",
                    MemberIds.text(member.memberId()),
                    "interval",
                    GoDuration.format(fullCheckIntervalNanos));
            schedule(timers, fullCheckIntervalNanos, checks::checkCurrent, background);
        }
        if (config.gates().isOn(Gate.COMPACT_HASH_CHECK)) {
            schedule(
                    timers,
                    config.maintenance().compactHashCheckNanos(),
                    checks::checkCompactions,
                    background);
        }
    }

    /**
     * Runs a check periodically while this member is the leader or a learner. A check never runs
     * twice at the same time, but it does not wait for the other kind of check.
     *
     * <p>An idle keyspace is <em>quiescent</em>: it sends no heartbeats, and runs its timers only
     * twice a minute. A check would wake all its replicas. So while a keyspace's applied index
     * stays the same, its checks are skipped for some hours. They still run then, because a member
     * may have been away, or a file may have been damaged.
     */
    private void schedule(Timers timers, long intervalNanos, Check check, Executor background) {
        AtomicBoolean isRunning = new AtomicBoolean();
        AtomicLong checkedIndex = new AtomicLong(-1);
        AtomicLong skipped = new AtomicLong();
        // Count skipped runs instead of reading a clock. In a quiescent keyspace, runs are at least
        // QUIESCENT_INTERVAL_NANOS apart.
        long skipsMax = RECHECK_NANOS / Math.max(intervalNanos, Timers.QUIESCENT_INTERVAL_NANOS);
        timers.every(
                intervalNanos,
                () -> {
                    boolean isChecking =
                            member.leaderId() == member.memberId() || member.isLearner();
                    boolean isUnchanged =
                            timers.mayQuiesce() && checkedIndex.get() == member.appliedIndex();
                    boolean canSkip = isUnchanged && skipped.incrementAndGet() < skipsMax;
                    if (isChecking && !canSkip && isRunning.compareAndSet(false, true)) {
                        if (timers.mayQuiesce()) {
                            checkedIndex.set(member.appliedIndex());
                            skipped.set(0);
                        }
                        background.execute(() -> run(check, isRunning));
                    }
                });
    }

    private void run(Check check, AtomicBoolean isRunning) {
        try {
            check.run();
        } catch (InterruptedException _) {
            // The member is stopping.
            Thread.currentThread().interrupt();
        } catch (DatabaseException.NotOpen _) {
            // This also means that the member is stopping: hashing ignores interrupts, and runs
            // until the database is closed.
        } catch (MvccException | DatabaseException.Corrupted e) {
            log.warn("corruption check failed", "error", String.valueOf(e.getMessage()));
        } finally {
            isRunning.set(false);
        }
    }
}
