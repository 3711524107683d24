package dev.plinth.walio;

import org.jspecify.annotations.Nullable;

/**
 * A snapshot record in the log (walpb.Snapshot). It says that a database or snapshot file contains
 * the state up to an entry, so replay may start after it.
 *
 * @param index last entry that the snapshot covers; 0 in the record that starts every log
 * @param term term of that entry
 * @param confState encoded raftpb.ConfState; null in the first record and in logs of etcd before
 *     3.5
 */
public record SnapshotMark(long index, long term, byte @Nullable [] confState) {
    /** The mark at the start of every new log. */
    public static final SnapshotMark START =
            new SnapshotMark(/* index= */ 0, /* term= */ 0, /* confState= */ null);

    /** Whether both marks refer to the same log entry. */
    public boolean isSamePosition(SnapshotMark other) {
        return index == other.index && term == other.term;
    }
}
