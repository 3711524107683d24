package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Snapshot;
import dev.plinth.walio.io.Check;
import java.io.IOException;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Saves this member's snapshots one at a time, never an older one after a newer one. Several
 * threads complete checkpoints of the database (committer, compactor, defragmentation), and the log
 * writer saves snapshots from leaders. All of them go through here.
 *
 * <p>A leader's snapshot is saved here before its state is installed. After that, checkpoints of
 * the old state are ignored, because their index is lower.
 */
final class SnapshotSequencer implements LogTruncator.SnapshotFiles {
    private final LogTruncator.SnapshotFiles files;

    // Guarded by this.
    private long newestIndex;

    /**
     * Whether the newest snapshot has a mark in the log but no file. That happens if the file was
     * damaged, because a member renames such files at its start.
     */
    private boolean isNewestMissing;

    /**
     * Starts from the newest snapshot that the log names.
     *
     * @param files stores the files
     * @param newestIndex index of the snapshot from which the member started; 0 if there was none
     */
    SnapshotSequencer(LogTruncator.SnapshotFiles files, long newestIndex, long newestTerm) {
        this.files = files;
        this.newestIndex = newestIndex;
        this.isNewestMissing = newestIndex > 0 && !files.has(newestTerm, newestIndex);
    }

    synchronized long newestIndex() {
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
        isNewestMissing = false;
    }

    /**
     * Saves one of this member's own snapshots if it is due. That is the case if it is more than
     * {@code entriesBetween} ahead of the newest one, or if the newest one has no file or is below
     * {@code leastIndex}.
     *
     * @param leastIndex the index that a snapshot must reach, so that an earlier release can start
     *     after a downgrade, or so that a restart does not need too much memory for the log
     * @param taking creates the snapshot at the index, given the index of the previous one
     * @return the saved snapshot, or null
     */
    synchronized @Nullable Snapshot saveIfDue(
            long index, long entriesBetween, long leastIndex, LongFunction<Snapshot> taking)
            throws IOException {
        boolean isReplacement = isNewestMissing && index >= newestIndex;
        boolean isDemanded = newestIndex < leastIndex && leastIndex <= index;
        if (!isReplacement && !isDemanded && index - newestIndex <= entriesBetween) {
            return null;
        }
        Snapshot snapshot = taking.apply(newestIndex);
        files.save(snapshot);
        newestIndex = index;
        isNewestMissing = false;
        return snapshot;
    }
}
