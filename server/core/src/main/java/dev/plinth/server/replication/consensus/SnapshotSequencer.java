package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Snapshot;
import dev.plinth.walio.io.Check;
import java.io.IOException;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Saves this member's snapshot files one at a time, never an older one after a newer one. Several
 * threads save them through this class. The committer, the compactor and a defragmentation do so
 * after a checkpoint of the database. The log writer saves the snapshots from leaders.
 *
 * <p>A leader's snapshot is saved here before its state is installed. After that, checkpoints of
 * the old state are ignored, because their index is lower.
 */
final class SnapshotSequencer implements LogTruncator.SnapshotFiles {
    private final LogTruncator.SnapshotFiles files;

    /** Written with the lock held. Readers take no lock, because its holder waits for the disk. */
    private volatile long newestIndex;

    /**
     * Whether the newest snapshot has a mark in the log but no file. That happens if the file was
     * damaged, because a member renames such files at its start. Guarded by this.
     */
    private boolean isNewestFileMissing;

    /**
     * Starts from the newest snapshot that the log names.
     *
     * @param files stores the files
     * @param newestIndex index of the snapshot from which the member started; 0 if there was none
     */
    SnapshotSequencer(LogTruncator.SnapshotFiles files, long newestIndex, long newestTerm) {
        this.files = files;
        this.newestIndex = newestIndex;
        this.isNewestFileMissing = newestIndex > 0 && !files.has(newestTerm, newestIndex);
    }

    long newestIndex() {
        return newestIndex;
    }

    /** Saves a leader's snapshot. raft only accepts one that is ahead of this member. */
    @Override
    public synchronized void save(Snapshot snapshot) throws IOException {
        Check.that(
                snapshot.index() >= newestIndex,
                "the leader's snapshot at index %d is older than this member's at index %d",
                snapshot.index(),
                newestIndex);
        files.save(snapshot);
        newestIndex = snapshot.index();
        isNewestFileMissing = false;
    }

    /**
     * Saves this member's own snapshot at {@code index} if it is due. It is due in three cases: it
     * is more than {@code entriesBetween} ahead of the newest snapshot, the newest one has no file,
     * or it is the first to reach {@code requestedIndex}.
     *
     * @param requestedIndex a snapshot was requested at or after this index. It lets an earlier
     *     release start after a downgrade, or limits the memory that a restart needs for the log
     * @param createSnapshot creates the snapshot at the index, given the index of the previous one
     * @return the saved snapshot, or null
     */
    synchronized @Nullable Snapshot saveIfDue(
            long index,
            long entriesBetween,
            long requestedIndex,
            LongFunction<Snapshot> createSnapshot)
            throws IOException {
        boolean isReplacement = isNewestFileMissing && index >= newestIndex;
        boolean isRequested = newestIndex < requestedIndex && requestedIndex <= index;
        if (!isReplacement && !isRequested && index - newestIndex <= entriesBetween) {
            return null;
        }
        Snapshot snapshot = createSnapshot.apply(newestIndex);
        files.save(snapshot);
        newestIndex = index;
        isNewestFileMissing = false;
        return snapshot;
    }
}
