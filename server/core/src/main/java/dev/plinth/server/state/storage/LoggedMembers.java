package dev.plinth.server.state.storage;

import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.walio.SnapshotMark;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The IDs of all members that a write-ahead log mentions up to some index, including those that
 * have left since. {@link LogChecks} uses them to tell whether a database belongs to that log.
 */
record LoggedMembers(Set<Long> ids) {
    /**
     * Collects the members of {@code start}, and those in the membership changes up to {@code
     * index}.
     *
     * @param start the snapshot after which the entries begin
     */
    static LoggedMembers upTo(long index, SnapshotMark start, List<Entry> entries)
            throws RaftDecodeException {
        Set<Long> ids = new HashSet<>();
        byte[] encoded = start.confState();
        if (encoded != null) {
            ConfState state = ConfState.decode(encoded, 0, encoded.length);
            ids.addAll(state.voters());
            ids.addAll(state.learners());
        }
        for (Entry entry : entries) {
            if (entry.index() <= index && entry.type() == EntryType.CONF_CHANGE) {
                ids.add(ConfChange.decode(entry.data()).nodeId());
            }
        }
        return new LoggedMembers(ids);
    }

    /**
     * Whether a database with the members {@code inDatabase} belongs to this log, but is from a
     * time before the log's owner was added to the cluster. That happens because a new member
     * replays the log from its beginning, and can be stopped before it reaches its own addition.
     */
    boolean isDatabaseFromBeforeJoin(long owner, Set<Long> inDatabase) {
        return !ids.contains(owner) && ids.containsAll(inDatabase);
    }
}
