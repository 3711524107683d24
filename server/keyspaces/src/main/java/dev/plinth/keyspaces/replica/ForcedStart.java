package dev.plinth.keyspaces.replica;

import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.walio.LogEntry;
import dev.plinth.walio.LogState;
import dev.plinth.walio.Replay;
import dev.plinth.walio.SnapshotMark;
import dev.plinth.walio.SnapshotMarks;
import java.io.IOException;
import java.util.List;

/**
 * Makes {@code --force-new-cluster} apply to all of a member's stores or to none, even if the start
 * is interrupted and the next one lacks the flag. The main store's log decides: once the removal of
 * the other members is committed there, the keyspaces follow.
 */
public final class ForcedStart {
    private ForcedStart() {}

    /**
     * Marks the replicas if this start or an interrupted one has forced the main store. Call this
     * before the main store applies an entry.
     */
    public static void finish(MemberContext main) throws StartException {
        MarkFile begun = MarkFile.ofForcedStart(main.disk(), main.dir());
        try {
            if (begun.isSet()) {
                if (main.config().cluster().forceNewCluster() || endsWithForcedRemoval(main)) {
                    new ReplicaFolders(main).markAllForced();
                }
                begun.clear();
            }
        } catch (IOException | RaftDecodeException e) {
            throw new StartException(
                    "cannot force new clusters for the keyspaces: " + e.getMessage(), e);
        }
    }

    /** Whether the last entry is a committed removal that no client has asked for. */
    private static boolean endsWithForcedRemoval(MemberContext main)
            throws IOException, RaftDecodeException {
        List<SnapshotMark> marks = SnapshotMarks.valid(main.disk(), main.dir().wal());
        Replay log =
                Replay.read(
                        main.disk(),
                        main.dir().wal(),
                        marks.isEmpty() ? SnapshotMark.START : marks.getLast());
        if (log.entries().isEmpty()
                || log.state().map(LogState::commit).orElse(0L) < log.lastIndex()) {
            return false;
        }
        LogEntry stored = log.entries().getLast();
        Entry last = Entry.decode(stored.bytes(), 0, stored.bytes().length);
        if (last.type() != EntryType.CONF_CHANGE || last.data() == null) {
            return false;
        }
        ConfChange change = ConfChange.decode(last.data());
        return change.type() == ConfChangeType.REMOVE_NODE && change.id() == 0;
    }
}
