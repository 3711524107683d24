package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.raft.HardState;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.ClusterView;
import java.io.IOException;
import java.util.List;
import java.util.Locale;

/**
 * Lets a member continue if its log ends before the last entry in its database ({@code
 * --allow-lost-log}). The database only contains committed entries. So the log restarts after them,
 * with a snapshot record at the database's index, like after a leader's snapshot.
 *
 * <p>This is only for a cluster with a single member, or for a member that is about to remove all
 * others. In a larger cluster, the other members rely on entries and votes that this member has
 * acknowledged and lost, so the cluster could lose acknowledged writes. The leader's first
 * heartbeat might also name an entry that this member no longer has.
 */
public final class LostLogRecovery {
    private final Log logger;

    public LostLogRecovery(Log logger) {
        this.logger = logger;
    }

    /**
     * If the log ends before the database's last entry, durably makes the log begin after that
     * entry. Later starts then do not need the flag.
     *
     * @param members the members in the database
     * @param removesOtherMembers whether this start removes all other members
     * @return the changed log
     */
    public OpenedLog restartLogAfterDatabase(
            Backend backend, OpenedLog opened, ClusterView members, boolean removesOtherMembers)
            throws StartException {
        long index = backend.consistentIndex();
        if (index <= opened.lastIndex()) {
            return opened;
        }
        if (members.members().size() > 1 && !removesOtherMembers) {
            throw new DamageException(
                    String.format(
                            Locale.ROOT,
                            "the log ends at index %d and the database holds entries up to index %d:"
                                    + " --allow-lost-log is for a cluster's only member. Remove this"
                                    + " member, add it again and start it on an empty directory; or, if"
                                    + " the others are lost, start it with --force-new-cluster",
                            opened.lastIndex(),
                            index));
        }
        HardState before = opened.state();
        // Old releases of etcd do not store the term in the database.
        long term = backend.consistentTerm() > 0 ? backend.consistentTerm() : before.term();
        HardState state = new HardState(Math.max(term, before.term()), voteIn(opened, term), index);
        try {
            opened.log().saveSnapshot(new SnapshotMetadata(members.confState(), index, term));
            opened.log().saveState(state);
            opened.log().sync();
        } catch (IOException e) {
            throw new StartException(
                    "cannot begin the log behind the database: " + e.getMessage(), e);
        }
        logger.warn(
                "the log restarts after the last entry in the database",
                "snapshot-index",
                index,
                "snapshot-term",
                term,
                "log-ended-at",
                opened.lastIndex());
        return new OpenedLog(
                opened.log(),
                opened.metadata(),
                index,
                term,
                state,
                List.of(),
                opened.endFile(),
                opened.endOffset());
    }

    /**
     * Returns for whom the member has voted in the term. If the log has lost that, returns the
     * member itself, so that it votes for no one else in that term.
     */
    private static long voteIn(OpenedLog opened, long term) {
        HardState before = opened.state();
        return before.term() >= term && before.vote() != 0
                ? before.vote()
                : opened.metadata().memberId();
    }
}
