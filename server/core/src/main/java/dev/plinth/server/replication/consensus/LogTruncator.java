package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.ProgressStatus;
import dev.plinth.raft.ReplicationState;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.StorageException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.V2Store;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the log short, both in memory ({@link #trim}) and on disk. When a checkpoint of the
 * database is far enough ahead, this saves a snapshot file and makes the log writer add a snapshot
 * mark at the database's durable index. Only after that, log files before the mark are released. So
 * the log is never truncated beyond what the database has on stable storage.
 *
 * <p>If the cluster version is lowered, a snapshot follows immediately. The earlier release reads
 * the log from the newest snapshot on, and refuses to start if it finds a higher version than its
 * own there.
 *
 * <p>A snapshot also follows the addition of a second learner, and a refused addition. etcd and
 * Plinth up to 0.5.0 judge these by their own limit whenever they replay them. Another one follows
 * the deletion of the last prefix quota, because etcd would execute what the quotas have refused.
 *
 * <p>A snapshot that is due normally waits for the next checkpoint, which may be seconds away. With
 * {@link Settings#forcesCheckpoints}, it forces a checkpoint instead, and the log in memory is
 * trimmed once for each {@link Settings#snapshotCount} entries.
 *
 * <p>Any thread that completes a checkpoint calls {@link #checkpointed}. {@link SnapshotSequencer}
 * keeps the files in order, and {@link WalWriter} the marks. The apply loop calls the other
 * methods.
 */
public final class LogTruncator {
    /**
     * The usual {@link Settings#spareBytes}: room for 5,000 entries that contain Kubernetes
     * objects.
     */
    public static final long SPARE_BYTES = 32 << 20;

    /** How many bytes of entries stay in memory after {@link #shrink}. */
    private static final long BYTES_AFTER_SHRINK = 128 << 10;

    /** How many entries to apply between two trims of the log in memory. */
    private static final long TRIM_STEP = 1000;

    /**
     * How many applied entries {@link MemoryStorage#pack} gets at a time. Packing stores entries in
     * a form that costs the garbage collector nothing.
     */
    private static final long PACK_STEP = 64;

    // Limits for the tail. The tail is the newest entries, which stay in memory even if the files
    // and all followers have them, so that a new leader need not read the files. The tail needs no
    // packing: it is so short that its entries die in the young generation.
    private static final long TAIL_BYTES = 1 << 20;
    private static final long TAIL_ENTRIES = 1000;
    private static final long TAIL_NANOS = 500_000_000;

    /**
     * The entries in memory may exceed their limit by an eighth. Otherwise, every new entry would
     * trim the log.
     */
    private static final int SLACK_DIVISOR = 8;

    /**
     * A snapshot is forced whenever the applied entries add up to another quarter of {@link
     * Settings#fileBytesMax}.
     */
    private static final int FILE_BYTES_DIVISOR = 4;

    /** Writes snapshot files durably. */
    public interface SnapshotFiles {
        /** Writes a snapshot's file, whose name consists of the term and index. */
        void save(Snapshot snapshot) throws IOException;

        /** Whether the file of this snapshot exists. The default assumes that it does. */
        default boolean has(long term, long index) {
            return true;
        }
    }

    /**
     * The settings.
     *
     * @param snapshotCount number of applied entries between two snapshots
     * @param catchUpEntries number of entries to keep in memory for slow followers
     * @param catchUpBytes approximate maximum size of these entries; it may be exceeded by an
     *     eighth
     * @param spareBytes how many bytes of these entries to keep even if no follower is known to
     *     need them. If this member becomes the leader, it must send them from memory or from its
     *     files
     * @param fileBytesMax how much the files of the log may take
     * @param replayBytesMax how much heap a start may need for the entries since the last snapshot
     * @param forcesCheckpoints whether a snapshot is taken as soon as it is due, by forcing a
     *     checkpoint
     */
    public record Settings(
            long localId,
            long snapshotCount,
            long catchUpEntries,
            LongSupplier catchUpBytes,
            LongSupplier spareBytes,
            LongSupplier fileBytesMax,
            long replayBytesMax,
            boolean forcesCheckpoints) {}

    private final Settings settings;
    private final TieredStorage tieredStorage;
    private final MemoryStorage memoryStorage;
    private final WalWriter wal;
    private final ApplyLoop applyLoop;
    private final SnapshotSequencer snapshotSequencer;
    private final Supplier<SortedMap<Long, ProgressStatus>> progress;
    private final CatchUpRetention retention = new CatchUpRetention();
    private final ReplayLimit replayLimit;
    private final Log log;

    /** The applied index at the last trim. */
    private long lastTrimIndex;

    /** Size of the log in memory after the last trim. */
    private long bytesAfterTrim;

    private long lastRestoreIndex;
    private long lastPackIndex;

    /** The index at which {@link #dropApplied} has failed; 0 if it has not. */
    private long pendingDropIndex;

    private boolean isVersionLowered;

    private long appliedBytesAtForcedSnapshot;

    /** Size of the log in memory after the last time that its tail was cut. */
    private long bytesAfterTailCut;

    // The entries up to ageMarkIndex were applied by the time ageMarkNanos. Once that is TAIL_NANOS
    // ago, they may leave the tail.
    private long ageMarkIndex;
    private long ageMarkNanos;

    // The entries that were dropped from memory because the files have them. The count starts again
    // whenever it exceeds the spare bytes.
    private long droppedBytes;
    private long droppedEntries;

    /**
     * A snapshot is needed if the newest one is below this index. The next checkpoint that reaches
     * this index then takes it.
     */
    private volatile long requestedSnapshotIndex;

    /** The newest snapshot that has both its file and a durable mark in the log. */
    private final AtomicLong durableSnapshotIndex;

    LogTruncator(
            Settings settings,
            TieredStorage tieredStorage,
            WalWriter wal,
            ApplyLoop applyLoop,
            SnapshotSequencer snapshotSequencer,
            Supplier<SortedMap<Long, ProgressStatus>> progress,
            Log log) {
        this.settings = settings;
        this.tieredStorage = tieredStorage;
        this.memoryStorage = tieredStorage.memory();
        this.wal = wal;
        this.applyLoop = applyLoop;
        this.snapshotSequencer = snapshotSequencer;
        this.durableSnapshotIndex = new AtomicLong(snapshotSequencer.newestIndex());
        this.progress = progress;
        this.replayLimit =
                new ReplayLimit(
                        settings.replayBytesMax(),
                        snapshotSequencer.newestIndex(),
                        memoryStorage.bytes());
        this.log = log;
        // The previous process may have stopped after lowering the version, before it took the
        // snapshot.
        this.isVersionLowered = applyLoop.isDowngrading();
    }

    /** Call this when the database durably contains everything up to the index. Any thread. */
    public void checkpointed(long durableIndex) {
        Snapshot saved;
        try {
            saved =
                    snapshotSequencer.saveIfDue(
                            durableIndex,
                            settings.snapshotCount(),
                            requestedSnapshotIndex,
                            previous -> snapshotAt(durableIndex, previous));
        } catch (IOException e) {
            throw new UncheckedIOException("snapshot file: " + e.getMessage(), e);
        }
        if (saved == null) {
            return;
        }
        wal.markSnapshot(
                saved.metadata(),
                () -> {
                    durableSnapshotIndex.accumulateAndGet(durableIndex, Math::max);
                    applyLoop.forgetBelow(durableIndex);
                    log.info("saved snapshot to disk", "snapshot-index", durableIndex);
                });
    }

    /** Any thread. */
    long durableSnapshotIndex() {
        return durableSnapshotIndex.get();
    }

    private Snapshot snapshotAt(long durableIndex, long previousIndex) {
        log.info(
                "triggering snapshot",
                "local-member-id",
                MemberIds.text(settings.localId()),
                "local-member-applied-index",
                durableIndex,
                "local-member-snapshot-index",
                previousIndex,
                "local-member-snapshot-count",
                settings.snapshotCount(),
                "snapshot-forced",
                previousIndex < requestedSnapshotIndex);
        ClusterView view = applyLoop.viewAt(durableIndex);
        return new Snapshot(
                Bytes.utf8(V2Store.write(view)),
                new SnapshotMetadata(view.confState(), durableIndex, term(durableIndex)));
    }

    /** Call this when the current entry lowers the cluster version. */
    void versionLowered(@Nullable String before, @Nullable String after) {
        log.info(
                "Cluster version downgrade detected, forcing snapshot",
                "prev-cluster-version",
                before,
                "new-cluster-version",
                after);
        isVersionLowered = true;
    }

    /**
     * Takes a snapshot that cannot wait for a checkpoint. Call this after the entries of a turn.
     */
    void saveIfUrgent(long appliedIndex) {
        // The apply loop applies nothing before the checkpoint, so writers cannot outrun the
        // release of files.
        boolean isLogLarge =
                applyLoop.appliedBytes() - appliedBytesAtForcedSnapshot
                        > settings.fileBytesMax().getAsLong() / FILE_BYTES_DIVISOR;
        boolean isRequested = applyLoop.takeSnapshotRequest();
        if (isVersionLowered
                || isRequested
                || isLogLarge
                || (settings.forcesCheckpoints()
                        && appliedIndex - snapshotSequencer.newestIndex()
                                > settings.snapshotCount())) {
            isVersionLowered = false;
            appliedBytesAtForcedSnapshot = applyLoop.appliedBytes();
            requestedSnapshotIndex = appliedIndex;
            applyLoop.checkpoint();
        }
    }

    /**
     * Makes the log small after a burst of writes. A follower that is far behind may then need a
     * snapshot.
     *
     * @param freesFiles whether to take a snapshot, so that the older files can be deleted
     */
    void shrink(long appliedIndex, long raftAppliedIndex, boolean freesFiles) {
        if (appliedIndex != lastRestoreIndex) {
            long unneededUpTo =
                    Math.min(raftAppliedIndex, memoryStorage.excessUpTo(BYTES_AFTER_SHRINK));
            compact(retention.truncationLimit(progress.get(), unneededUpTo), appliedIndex);
            bytesAfterTrim = memoryStorage.bytes();
            bytesAfterTailCut = bytesAfterTrim;
        }
        if (freesFiles && appliedIndex > 0) {
            requestedSnapshotIndex = appliedIndex;
            applyLoop.checkpoint();
        }
        wal.shrink(freesFiles ? appliedIndex : 0);
    }

    /**
     * Makes raft send a snapshot to each follower that lacks an applied entry, also after a
     * restart. Returns the index of the last dropped entry, or 0 if raft still needs one of them.
     * The next call then drops those of this one, because under load raft's applied index always
     * lags.
     */
    long dropApplied(long appliedIndex, long raftAppliedIndex) {
        long index = pendingDropIndex == 0 ? appliedIndex : pendingDropIndex;
        if (index > lastRestoreIndex) {
            if (index > raftAppliedIndex) {
                pendingDropIndex = index;
                return 0;
            }
            compact(index, appliedIndex);
            tieredStorage.raiseFloor(index);
            requestedSnapshotIndex = appliedIndex;
            applyLoop.checkpoint();
        }
        pendingDropIndex = 0;
        return Math.max(index, lastRestoreIndex);
    }

    /** Call this when a leader's snapshot has replaced the state. */
    void restored(long index) {
        durableSnapshotIndex.accumulateAndGet(index, Math::max);
        lastRestoreIndex = index;
        lastTrimIndex = index;
        replayLimit.restored(index, applyLoop.appliedBytes());
    }

    /** Asks for a snapshot if a start would need much memory. This does not block. */
    void limitReplay(long appliedIndex) {
        ReplayLimit.Need need =
                replayLimit.check(
                        appliedIndex, applyLoop.appliedBytes(), snapshotSequencer.newestIndex());
        if (need == ReplayLimit.Need.CHECKPOINT_SOON) {
            applyLoop.checkpointSoon();
        } else if (need != ReplayLimit.Need.NOTHING) {
            requestedSnapshotIndex = appliedIndex;
        }
        if (need == ReplayLimit.Need.SNAPSHOT_NOW) {
            applyLoop.checkpointBeforeNextEntry();
        }
    }

    /**
     * Drops entries from memory if no follower will need them, or if they take too much memory.
     * Entries that are not applied yet always stay. If a follower is being sent a snapshot, the
     * entries that it needs next also stay, as long as there is room.
     *
     * <p>Then packs the remaining applied entries. If slow followers can be served from the files,
     * the tail stays unpacked.
     *
     * @param raftAppliedIndex the last entry that raft knows to be applied and stored; it may read
     *     later ones
     */
    void trim(long appliedIndex, long raftAppliedIndex) {
        // After a snapshot, the log in memory is still the old one, or the log writer is just
        // replacing it.
        if (appliedIndex != lastRestoreIndex) {
            long storedIndex = memoryStorage.lastIndex();
            trimStored(
                    Math.min(appliedIndex, storedIndex), Math.min(raftAppliedIndex, storedIndex));
        }
    }

    private void trimStored(long appliedIndex, long raftAppliedIndex) {
        if (raftAppliedIndex > 0 && applyLoop.mayHaveDisputedEntry()) {
            // Without the first entry, raft sends a new member a snapshot.
            compact(/* compactIndex= */ 1, appliedIndex);
        }
        dropUnneeded(appliedIndex, raftAppliedIndex);
        long tailBytes = Math.min(TAIL_BYTES, settings.spareBytes().getAsLong() / SLACK_DIVISOR);
        long now = tieredStorage.nowNanos();
        boolean hasTailAged = now - ageMarkNanos >= TAIL_NANOS;
        // Go on only if enough entries, time or bytes have accumulated since the last cut of the
        // tail.
        if (raftAppliedIndex - lastPackIndex < PACK_STEP
                && !hasTailAged
                && memoryStorage.bytes() - bytesAfterTailCut < tailBytes / 2) {
            return;
        }
        lastPackIndex = raftAppliedIndex;
        // The entries up to this index are packed or dropped. The later ones are the tail.
        long lastBeforeTail = raftAppliedIndex;
        if (tieredStorage.hasFiles()) {
            lastBeforeTail =
                    Math.clamp(
                            memoryStorage.beforeNewest(tailBytes),
                            lastBeforeTail - TAIL_ENTRIES,
                            lastBeforeTail);
        }
        if (tieredStorage.canDropToFiles(tailBytes)) {
            lastBeforeTail =
                    Math.max(
                            lastBeforeTail,
                            hasTailAged ? Math.min(ageMarkIndex, raftAppliedIndex) : 0);
            dropEntriesHeldInFiles(Math.min(lastBeforeTail, lowestLaggingMatch()), appliedIndex);
        }
        if (hasTailAged) {
            ageMarkIndex = raftAppliedIndex;
            ageMarkNanos = now;
        }
        memoryStorage.pack(lastBeforeTail);
        bytesAfterTailCut = memoryStorage.bytes();
    }

    /**
     * The lowest match index of the followers that are behind; {@code Long.MAX_VALUE} if none is.
     * The leader's knowledge is up to a tick old, so a follower that had been sent everything at
     * that tick does not count as behind.
     */
    private long lowestLaggingMatch() {
        SortedMap<Long, ProgressStatus> members = progress.get();
        ProgressStatus own = members.get(settings.localId());
        long lowestMatch = Long.MAX_VALUE;
        for (ProgressStatus member : members.values()) {
            if (member.state() != ReplicationState.REPLICATE
                    || (own != null && member.next() <= own.match())) {
                lowestMatch = Math.min(lowestMatch, member.match());
            }
        }
        return lowestMatch;
    }

    /**
     * Drops the entries up to an index from memory, since followers can get them from the files.
     */
    private void dropEntriesHeldInFiles(long index, long appliedIndex) {
        droppedBytes += memoryStorage.bytesUpTo(index);
        droppedEntries += Math.max(0, index + 1 - memoryStorage.firstIndex());
        compact(index, appliedIndex);
        if (droppedBytes > settings.spareBytes().getAsLong()) {
            if (droppedEntries <= settings.catchUpEntries()) {
                // Ask for a snapshot: the entries are large, and a restart needs memory for all
                // entries since the last snapshot.
                requestedSnapshotIndex = Math.max(requestedSnapshotIndex, index);
            }
            droppedBytes = 0;
            droppedEntries = 0;
        }
    }

    private void dropUnneeded(long appliedIndex, long raftAppliedIndex) {
        long bytesMax = settings.catchUpBytes().getAsLong();
        long spareBytes = settings.spareBytes().getAsLong();
        long bytes = memoryStorage.bytes();
        boolean isTooLarge = bytes > bytesMax + bytesMax / SLACK_DIVISOR;
        boolean hasGrown =
                bytes > Math.max(spareBytes, bytesAfterTrim) + spareBytes / SLACK_DIVISOR;
        long step = settings.forcesCheckpoints() ? settings.snapshotCount() : TRIM_STEP;
        if (appliedIndex - lastTrimIndex < step && !isTooLarge && !hasGrown) {
            return;
        }
        lastTrimIndex = appliedIndex;
        // Entries up to mustDropIndex go even if a follower needs them. Entries up to mayDropIndex
        // go if no follower lacks them.
        long mustDropIndex = Math.min(appliedIndex, memoryStorage.excessUpTo(bytesMax));
        long mayDropIndex = Math.min(appliedIndex, memoryStorage.excessUpTo(spareBytes));
        if (isTooLarge || hasGrown) {
            // Ask for a snapshot, because a restart reads all entries since the last snapshot, and
            // needs memory for them.
            requestedSnapshotIndex = Math.max(requestedSnapshotIndex, mayDropIndex);
        }
        SortedMap<Long, ProgressStatus> members = progress.get();
        for (ProgressStatus member : members.values()) {
            mayDropIndex = Math.min(mayDropIndex, member.match());
        }
        long unneededUpTo = Math.max(mayDropIndex, appliedIndex - settings.catchUpEntries());
        long compactIndex =
                Math.max(retention.truncationLimit(members, unneededUpTo), mustDropIndex);
        compact(Math.min(compactIndex, raftAppliedIndex), appliedIndex);
        bytesAfterTrim = memoryStorage.bytes();
    }

    private void compact(long compactIndex, long appliedIndex) {
        if (compactIndex < memoryStorage.firstIndex()) {
            return;
        }
        try {
            if (memoryStorage.snapshot().index() < appliedIndex) {
                // The snapshot's data is created when it is sent, from the state at that time.
                memoryStorage.createSnapshot(
                        appliedIndex, applyLoop.viewAt(appliedIndex).confState(), /* data= */ null);
            }
            tieredStorage.compact(compactIndex);
        } catch (StorageException e) {
            throw new IllegalStateException("log in memory: " + e.getMessage(), e);
        }
    }

    private long term(long index) {
        OptionalLong applied = applyLoop.termAt(index);
        if (applied.isPresent()) {
            return applied.getAsLong();
        }
        try {
            return memoryStorage.term(index);
        } catch (StorageException e) {
            throw new IllegalStateException("term of applied entry " + index, e);
        }
    }
}
