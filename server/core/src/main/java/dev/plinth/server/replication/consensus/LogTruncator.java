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
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the log short. When a checkpoint of the database is far enough ahead, this saves a snapshot
 * file and makes the log writer add a snapshot mark at the database's durable index. Only after
 * that, log files before the mark are released. So the log is never truncated beyond what the
 * database has on stable storage.
 *
 * <p>If the cluster version is lowered, a snapshot follows immediately. The earlier release reads
 * the log from the newest snapshot on, and refuses to start if it finds a higher version than its
 * own there.
 *
 * <p>Checkpoints are seconds apart. With {@link Settings#isExact}, a snapshot that is due forces a
 * checkpoint, and the log in memory is trimmed once for each {@link Settings#snapshotCount}
 * entries.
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
    private static final long QUIET_BYTES = 128 << 10;

    /** How many entries to apply between two trims of the log in memory. */
    private static final long TRIM_STEP = 1000;

    /**
     * How many applied entries {@link MemoryStorage#pack} gets at a time. Packing stores entries in
     * a form that costs the garbage collector nothing.
     */
    private static final long PACK_STEP = 64;

    // Limits for the tail: the newest entries, which stay in memory although the files have them
    // and no follower lacks them. They save a new leader from reading the files. They are so few
    // that the garbage collector frees them while they are young, so they need no packing.
    private static final long TAIL_BYTES = 1 << 20;
    private static final long TAIL_ENTRIES = 1000;
    private static final long TAIL_NANOS = 500_000_000;

    /**
     * The entries in memory may exceed their limit by the limit divided by this. Otherwise, every
     * new entry would trim the log.
     */
    private static final int SLACK_SHARE = 8;

    /**
     * A snapshot is forced each time that {@link Settings#fileBytesMax} divided by this has been
     * applied.
     */
    private static final int FILE_PARTS = 4;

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
     * @param catchUpBytes approximate maximum size of these entries; it may be exceeded by a
     *     {@value #SLACK_SHARE}th
     * @param spareBytes how many bytes of these entries to keep although no follower is known to
     *     lack them. A member needs those if it becomes the leader, unless it can send them from
     *     its files
     * @param fileBytesMax how much the files of the log may take
     * @param isExact whether a snapshot follows as soon as it is due
     */
    public record Settings(
            long localId,
            long snapshotCount,
            long catchUpEntries,
            LongSupplier catchUpBytes,
            LongSupplier spareBytes,
            LongSupplier fileBytesMax,
            boolean isExact) {}

    private final Settings settings;
    private final TieredStorage tiers;
    private final MemoryStorage storage;
    private final WalWriter wal;
    private final ApplyLoop apply;
    private final SnapshotSequencer order;
    private final Supplier<SortedMap<Long, ProgressStatus>> progress;
    private final CatchUpRetention retention = new CatchUpRetention();
    private final Log log;

    /**
     * The applied index at the last trim. {@code restoredAt} and {@code packedAt} are log indexes
     * too.
     */
    private long trimmedAt;

    /** Size of the log in memory after the last trim. */
    private long keptBytes;

    private long restoredAt;
    private long packedAt;
    private boolean isVersionLowered;

    /** How many bytes had been applied when the last snapshot was forced. */
    private long forcedAtBytes;

    /** Size of the log in memory after the last time that its tail was cut. */
    private long tailCutBytes;

    // The entries up to ageIndex were applied by the time ageNanos. Once that is TAIL_NANOS ago,
    // they may leave the tail.
    private long ageIndex;
    private long ageNanos;

    // The entries that were dropped from memory because the files have them. The count starts again
    // whenever it exceeds the spare bytes.
    private long droppedBytes;
    private long droppedEntries;

    /**
     * A snapshot is needed if the newest one is below this index. The next checkpoint that reaches
     * this index then takes it.
     */
    private volatile long leastIndex;

    LogTruncator(
            Settings settings,
            TieredStorage tiers,
            WalWriter wal,
            ApplyLoop apply,
            SnapshotSequencer order,
            Supplier<SortedMap<Long, ProgressStatus>> progress,
            Log log) {
        this.settings = settings;
        this.tiers = tiers;
        this.storage = tiers.memory();
        this.wal = wal;
        this.apply = apply;
        this.order = order;
        this.progress = progress;
        this.log = log;
        // The previous process may have stopped after lowering the version, before it took the
        // snapshot.
        this.isVersionLowered = apply.isDowngrading();
    }

    /** Call this when the database durably contains everything up to the index. Any thread. */
    public void checkpointed(long durableIndex) {
        Snapshot saved;
        try {
            saved =
                    order.saveIfDue(
                            durableIndex,
                            settings.snapshotCount(),
                            leastIndex,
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
                    apply.forgetBelow(durableIndex);
                    log.info("saved snapshot to disk", "snapshot-index", durableIndex);
                });
    }

    private Snapshot snapshotAt(long durableIndex, long previous) {
        log.info(
                "triggering snapshot",
                "local-member-id",
                MemberIds.text(settings.localId()),
                "local-member-applied-index",
                durableIndex,
                "local-member-snapshot-index",
                previous,
                "local-member-snapshot-count",
                settings.snapshotCount(),
                "snapshot-forced",
                previous < leastIndex);
        ClusterView view = apply.viewAt(durableIndex);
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
        // The apply loop waits for the checkpoint, so writers cannot outrun the release of files.
        boolean isLogLarge =
                apply.appliedBytes() - forcedAtBytes
                        > settings.fileBytesMax().getAsLong() / FILE_PARTS;
        if (isVersionLowered
                || isLogLarge
                || (settings.isExact()
                        && appliedIndex - order.newestIndex() > settings.snapshotCount())) {
            isVersionLowered = false;
            forcedAtBytes = apply.appliedBytes();
            leastIndex = appliedIndex;
            apply.checkpoint();
        }
    }

    /**
     * Makes the log small after a burst of writes. A follower that is far behind may then need a
     * snapshot.
     *
     * @param freesFiles whether to take a snapshot, so that the older files can be deleted
     */
    void shrink(long appliedIndex, long confirmedIndex, boolean freesFiles) {
        if (appliedIndex != restoredAt) {
            long unneeded = Math.min(confirmedIndex, storage.excessUpTo(QUIET_BYTES));
            compact(retention.floor(progress.get(), unneeded), appliedIndex);
            keptBytes = storage.bytes();
            tailCutBytes = keptBytes;
        }
        if (freesFiles && appliedIndex > 0) {
            leastIndex = appliedIndex;
            apply.checkpoint();
        }
        wal.shrink(freesFiles ? appliedIndex : 0);
    }

    /** Call this when a leader's snapshot has replaced the state. */
    void restored(long index) {
        restoredAt = index;
        trimmedAt = index;
    }

    /**
     * Drops entries from memory that no follower will need, or that take too much memory. Entries
     * that are not applied yet always stay. If a follower is being sent a snapshot, the entries
     * that it needs next also stay, as long as there is room. Packs the applied entries that stay,
     * except for a short tail if the files serve slow followers.
     *
     * @param confirmedIndex the last entry that raft knows to be applied; it may read later ones
     */
    void trim(long appliedIndex, long confirmedIndex) {
        if (appliedIndex == restoredAt) {
            // The log in memory is still the old one, or the log writer is just replacing it.
            return;
        }
        dropUnneeded(appliedIndex, confirmedIndex);
        long tailBytes = Math.min(TAIL_BYTES, settings.spareBytes().getAsLong() / SLACK_SHARE);
        long now = tiers.nowNanos();
        boolean hasTailAged = now - ageNanos >= TAIL_NANOS;
        if (confirmedIndex - packedAt < PACK_STEP
                && !hasTailAged
                && storage.bytes() - tailCutBytes < tailBytes / 2) {
            return;
        }
        packedAt = confirmedIndex;
        // The entries up to this index are packed or dropped. The later ones are the tail.
        long old = confirmedIndex;
        if (tiers.hasFiles()) {
            old = Math.clamp(storage.beforeNewest(tailBytes), old - TAIL_ENTRIES, old);
        }
        if (tiers.canReplaceMemory(tailBytes)) {
            old = Math.max(old, hasTailAged ? Math.min(ageIndex, confirmedIndex) : 0);
            leaveToFiles(Math.min(old, storedByLaggingFollowers()), appliedIndex);
        }
        if (hasTailAged) {
            ageIndex = confirmedIndex;
            ageNanos = now;
        }
        storage.pack(old);
        tailCutBytes = storage.bytes();
    }

    /**
     * The last entry that every follower which is behind has stored, so that none needs it from
     * memory. The leader's knowledge is up to a tick old, so a follower that had been sent
     * everything at that tick counts as one that keeps up.
     */
    private long storedByLaggingFollowers() {
        SortedMap<Long, ProgressStatus> members = progress.get();
        ProgressStatus own = members.get(settings.localId());
        long sent = Long.MAX_VALUE;
        for (ProgressStatus member : members.values()) {
            if (member.state() != ReplicationState.REPLICATE
                    || (own != null && member.next() <= own.match())) {
                sent = Math.min(sent, member.match());
            }
        }
        return sent;
    }

    /**
     * Drops the entries up to an index from memory, since followers can get them from the files.
     */
    private void leaveToFiles(long index, long appliedIndex) {
        droppedBytes += storage.bytesUpTo(index);
        droppedEntries += Math.max(0, index + 1 - storage.firstIndex());
        compact(index, appliedIndex);
        if (droppedBytes > settings.spareBytes().getAsLong()) {
            if (droppedEntries <= settings.catchUpEntries()) {
                // Ask for a snapshot: the entries are large, and a restart needs memory for all
                // entries since the last snapshot.
                leastIndex = Math.max(leastIndex, index);
            }
            droppedBytes = 0;
            droppedEntries = 0;
        }
    }

    private void dropUnneeded(long appliedIndex, long confirmedIndex) {
        long bytesMax = settings.catchUpBytes().getAsLong();
        long spareBytes = settings.spareBytes().getAsLong();
        long bytes = storage.bytes();
        boolean isTooLarge = bytes > bytesMax + bytesMax / SLACK_SHARE;
        boolean hasGrown = bytes > Math.max(spareBytes, keptBytes) + spareBytes / SLACK_SHARE;
        long step = settings.isExact() ? settings.snapshotCount() : TRIM_STEP;
        if (appliedIndex - trimmedAt < step && !isTooLarge && !hasGrown) {
            return;
        }
        trimmedAt = appliedIndex;
        // Entries up to excess must go, even if a follower needs them. Entries up to surplus go if
        // no follower lacks them.
        long excess = Math.min(appliedIndex, storage.excessUpTo(bytesMax));
        long surplus = Math.min(appliedIndex, storage.excessUpTo(spareBytes));
        if (isTooLarge || hasGrown) {
            // Ask for a snapshot, because a restart reads all entries since the last snapshot, and
            // needs memory for them.
            leastIndex = Math.max(leastIndex, surplus);
        }
        SortedMap<Long, ProgressStatus> members = progress.get();
        for (ProgressStatus member : members.values()) {
            surplus = Math.min(surplus, member.match());
        }
        long unneeded = Math.max(surplus, appliedIndex - settings.catchUpEntries());
        long compactIndex = Math.max(retention.floor(members, unneeded), excess);
        compact(Math.min(compactIndex, confirmedIndex), appliedIndex);
        keptBytes = storage.bytes();
    }

    private void compact(long compactIndex, long appliedIndex) {
        if (compactIndex < storage.firstIndex()) {
            return;
        }
        try {
            if (storage.snapshot().index() < appliedIndex) {
                // The snapshot's data is created when it is sent, from the state at that time.
                storage.createSnapshot(
                        appliedIndex, apply.viewAt(appliedIndex).confState(), /* data= */ null);
            }
            tiers.compact(compactIndex);
        } catch (StorageException e) {
            throw new IllegalStateException("log in memory: " + e.getMessage(), e);
        }
    }

    private long term(long index) {
        OptionalLong applied = apply.termAt(index);
        if (applied.isPresent()) {
            return applied.getAsLong();
        }
        try {
            return storage.term(index);
        } catch (StorageException e) {
            throw new IllegalStateException("term of applied entry " + index, e);
        }
    }
}
