package dev.plinth.server.boot.engine;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.ReadView;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.ShortcutStatus;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.Obstacle;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.EntryLog;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.BackendSlot;
import dev.plinth.server.state.storage.WalEntryLog;
import dev.plinth.walio.WriteAheadLog;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;

/**
 * Registers the metrics that are read from the member's parts when someone requests them. Each
 * public method adds those of one part.
 */
public final class MemberMetrics {
    private static final double NANOS_PER_SECOND = 1e9;

    /**
     * A query that counts all keys: from the smallest possible one, a zero byte, and without an
     * end. It reads only the index, and no values.
     */
    private static final RangeQuery EVERY_KEY =
            new RangeQuery(
                    /* key= */ new byte[1],
                    /* end= */ new byte[0],
                    /* limit= */ 0,
                    /* revision= */ 0,
                    RangeQuery.SortOrder.NONE,
                    RangeQuery.SortTarget.KEY,
                    RangeQuery.KeysOnly.FROM_INDEX,
                    /* countOnly= */ true,
                    RangeQuery.RevisionFilter.NONE);

    private final Metrics metrics;

    public MemberMetrics(Metrics metrics) {
        this.metrics = metrics;
    }

    /** Adds the metrics of the raft log, in memory and on disk. */
    public void registerLog(EntryLog entryLog, DoubleSupplier memoryBytes) {
        metrics.gauge(
                "plinth_raft_log_memory_bytes",
                "Bytes of log entries in memory for slow followers.",
                memoryBytes);
        if (!(entryLog instanceof WalEntryLog walLog)) {
            return;
        }
        WriteAheadLog wal = walLog.wal();
        metrics.gauge(
                "plinth_wal_sync_running_seconds",
                "Duration of the running sync of the log so far; 0 if there is none.",
                () -> wal.commitRunningNanos() / NANOS_PER_SECOND);
        metrics.gauge(
                "plinth_wal_out_of_space",
                "1 if there is no disk space for the next log segment.",
                () -> oneIf(wal.isOutOfSpace()));
        metrics.gauge(
                "plinth_wal_segments",
                "Log segments that a restart needs.",
                () -> wal.segments().size());
        metrics.info(
                "plinth_wal_write_path",
                "Always 1. The label has the method for writing the log.",
                "path",
                wal.writePath().path().label());
    }

    /** Adds the free space of the disks with the database and the log. */
    public void registerDisks(Path data, Path wal) {
        metrics.gauges(
                "plinth_disk_free_bytes",
                "Bytes that the member can still write to the disk of its database or its log.",
                "folder",
                () -> new TreeMap<>(Map.of("data", freeBytes(data), "wal", freeBytes(wal))));
    }

    private static double freeBytes(Path folder) {
        return (double) folder.toFile().getUsableSpace();
    }

    /** Adds the metrics of the database, its keys, its watchers and its quotas. */
    public void registerDatabase(BackendSlot backend, KeyValueStore store, BackendQuota quota) {
        new NamespaceMetrics(metrics).register(store.quotas());
        metrics.gauge(
                "etcd_mvcc_db_total_size_in_bytes",
                "Total size of the underlying database physically allocated in bytes.",
                () -> backend.get().sizeBytes());
        metrics.gauge(
                "etcd_mvcc_db_total_size_in_use_in_bytes",
                "Total size of the underlying database logically in use in bytes.",
                () -> backend.get().sizeInUseBytes());
        metrics.gauge(
                "etcd_mvcc_db_open_read_transactions",
                "The number of currently open read transactions",
                () -> backend.get().openReadTransactions());
        metrics.gauge(
                "etcd_debugging_mvcc_keys_total", "Total number of keys.", () -> countKeys(store));
        metrics.gauge(
                "etcd_debugging_mvcc_pending_events_total",
                "Always 0: watchers hold positions in the history, no events wait to be sent.",
                () -> 0);
        metrics.gauge(
                "etcd_server_quota_backend_bytes",
                "Current backend storage quota size in bytes.",
                quota::limitBytes);
        metrics.gauge(
                "etcd_debugging_mvcc_current_revision",
                "The current revision of store.",
                store::currentRevision);
        metrics.gauge(
                "etcd_debugging_mvcc_compact_revision",
                "The revision of the last compaction in store.",
                store::compactRevision); // -1 before the first compaction, as in etcd.
        metrics.gauge(
                "etcd_debugging_mvcc_watcher_total",
                "Total number of watchers.",
                () -> store.watchHub().watcherCount());
        metrics.gauge(
                "etcd_debugging_mvcc_slow_watcher_total",
                "Total number of unsynced slow watchers.",
                () -> store.watchHub().slowWatcherCount());
        metrics.gauge(
                "plinth_mvcc_index_memory_bytes",
                "Native memory of the key index.",
                store::indexMemoryBytes);
        metrics.gauge(
                "plinth_disk_backend_buffered_bytes",
                "Bytes of changes that are not in the database file yet.",
                () -> backend.get().bufferedBytes());
    }

    private static double countKeys(KeyValueStore store) {
        try (ReadView view = store.read()) {
            return view.range(EVERY_KEY).count();
        }
    }

    /** Adds the metrics of proposals, read indexes and replication. */
    public void registerConsensus(Consensus consensus) {
        metrics.gauge(
                "etcd_server_proposals_pending",
                "The current number of pending proposals to commit.",
                consensus::waitingProposals);
        metrics.counter(
                "etcd_server_slow_read_indexes_total",
                "The total number of pending read indexes not in sync with leader's or timed out"
                        + " read index requests.",
                consensus::slowReadIndexes);
        metrics.counter(
                "etcd_server_read_indexes_failed_total",
                "The total number of failed read indexes seen.",
                consensus::failedReadIndexes);
        metrics.gauges(
                "plinth_raft_one_round_trip",
                "1 for the present state of the shortcuts between members: in_use, or why not.",
                "state",
                () -> shortcutStates(consensus.raftLoop().shortcuts()));
        metrics.gauges(
                "plinth_raft_member_match_index",
                "On the leader: index up to which each member's log matches its own.",
                "member",
                () -> matchIndexes(consensus.member().progress()));
    }

    /**
     * Maps the present state to 1, and all others to 0. The shortcuts let followers commit entries
     * and confirm reads in one round trip.
     */
    private static Map<String, Double> shortcutStates(ShortcutStatus present) {
        Map<String, Double> states = new LinkedHashMap<>();
        for (ShortcutStatus state : ShortcutStatus.values()) {
            states.put(state.name().toLowerCase(Locale.ROOT), state == present ? 1.0 : 0.0);
        }
        return states;
    }

    private static Map<String, Double> matchIndexes(Map<Long, ProgressStatus> progress) {
        Map<String, Double> matches = new LinkedHashMap<>();
        progress.forEach((id, member) -> matches.put(MemberIds.text(id), (double) member.match()));
        return matches;
    }

    /** Adds the member's role, raft indexes, version and ID. */
    public void registerMember(LocalMember member, BooleanSupplier isLeader) {
        metrics.gauge(
                "etcd_server_has_leader",
                "Whether or not a leader exists. 1 is existence, 0 is not.",
                () -> oneIf(member.leaderId() != 0));
        metrics.gauge(
                "etcd_server_is_leader",
                "Whether or not this member is a leader. 1 if is, 0 otherwise.",
                () -> oneIf(isLeader.getAsBoolean()));
        metrics.gauge(
                "etcd_server_is_learner",
                "Whether or not this member is a learner. 1 if is, 0 otherwise.",
                () -> oneIf(member.isLearner()));
        metrics.gauge(
                "etcd_server_proposals_committed_total",
                "The total number of consensus proposals committed.",
                member::committedIndex);
        metrics.gauge(
                "etcd_server_proposals_applied_total",
                "The total number of consensus proposals applied.",
                member::appliedIndex);
        metrics.gauges(
                "etcd_server_version",
                "Which version is running. 1 for 'server_version' label with current version.",
                "server_version",
                () -> Map.of(member.serverVersion(), 1.0));
        metrics.info(
                "etcd_server_id",
                "Server or member ID in hexadecimal format. 1 for 'server_id' label with current"
                        + " ID.",
                "server_id",
                MemberIds.text(member.memberId()));
    }

    private static double oneIf(boolean value) {
        return value ? 1 : 0;
    }

    /**
     * Adds the metrics of a disk that is behind the log, or whose reads hang. On the main store,
     * the stalls and the slow syncs include those of the keyspaces, which use the same disk.
     */
    public void registerDiskStalls(MemberState state, DoubleSupplier slowSyncShare) {
        LocalMember member = state.member();
        LongSupplier stalledNanos =
                () ->
                        state.otherStores().logs().stalled().stream()
                                .mapToLong(DiskStatus::stalledNanos)
                                .reduce(member.disk().stalledNanos(), Math::max);
        metrics.gauge(
                "plinth_wal_stall_seconds",
                "How long entries have been waiting for the disk, in any store; 0 below an election timeout.",
                () -> stalledNanos.getAsLong() / NANOS_PER_SECOND);
        metrics.gauge(
                "plinth_disk_read_stall_seconds",
                "How long a read from a database file has been waiting for the disk, in any store; 0 below an election timeout.",
                () ->
                        Math.max(
                                        member.disk().hungReadNanos(),
                                        state.otherStores().logs().hungReadNanos())
                                / NANOS_PER_SECOND);
        metrics.gauge(
                "plinth_wal_unstored_bytes",
                "Bytes of this store's committed entries that a stalled disk lacks.",
                () -> member.disk().unstoredBytes());
        metrics.gauge(
                "plinth_wal_unstored_limit_bytes",
                "How far this store may run ahead of its disk; 0 with --hide-slow-disk=false.",
                () -> member.disk().unstoredBytesMax());
        metrics.gauge(
                "plinth_wal_slow_sync_ratio",
                "Share of the last minute that went into log syncs of 100 ms or more, in any store.",
                slowSyncShare);
        metrics.gauge(
                "plinth_server_spare_voters",
                "How many more voters can fail at most. It counts the connected ones, and this member unless its disk stalls.",
                () -> member.spareVoters(/* hasStalledDisk= */ stalledNanos.getAsLong() > 0));
    }

    /** Adds a gauge for each reason for which the store may refuse valid calls. */
    public void registerRefusalGauges(MemberState state) {
        metrics.gauges(
                "plinth_server_refusing",
                "1 for each state in which this store refuses valid calls on this member, otherwise 0.",
                "reason",
                () -> {
                    List<Obstacle> present = Obstacle.of(state);
                    Map<String, Double> values = new LinkedHashMap<>();
                    for (Obstacle each : Obstacle.values()) {
                        values.put(each.label(), oneIf(present.contains(each)));
                    }
                    return values;
                });
    }

    /** Adds a gauge for whether this member is a replica: a learner that serves all calls. */
    public void registerReplica(BooleanSupplier isReplica) {
        metrics.gauge(
                "plinth_server_is_replica",
                "1 if this member is a learner that serves all calls, otherwise 0.",
                () -> oneIf(isReplica.getAsBoolean()));
    }
}
