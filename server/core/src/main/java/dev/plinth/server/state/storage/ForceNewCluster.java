package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.HardState;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.WireForm;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.apply.ClusterRow;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Makes a member the only one in its cluster ({@code --force-new-cluster}). Appends committed
 * entries that remove all other members. The ids of the member and the cluster stay the same.
 *
 * <p>The whole log stays, and now counts as committed. etcd instead drops the entries after the
 * commit index that the log has recorded. But that index lags behind, because it is only written
 * together with the next entry. So the dropped entries may already have been acknowledged to
 * clients.
 *
 * <p>The log can still lack writes that this member has acknowledged: with a slow disk, it responds
 * as soon as a majority of the others has stored them.
 */
public final class ForceNewCluster {
    private final WireForm form;
    private final Log log;

    /**
     * @param form which release's encoding to use for new entries
     */
    public ForceNewCluster(WireForm form, Log log) {
        this.form = form;
        this.log = log;
    }

    /**
     * Durably appends the entries that leave this member as the only one.
     *
     * @param members the members in the database
     * @return the changed log
     */
    public OpenedLog apply(OpenedLog opened, Backend database, ClusterView members)
            throws StartException {
        long appliedIndex = database.consistentIndex();
        List<Entry> kept = new ArrayList<>(opened.entries());
        long commit =
                Math.max(
                        Math.max(opened.state().commit(), appliedIndex),
                        kept.isEmpty() ? opened.snapshotIndex() : kept.getLast().index());
        try {
            SortedMap<Long, Boolean> others = learnerFlagsById(kept, appliedIndex, members);
            Boolean isLearner = others.remove(opened.metadata().memberId());
            List<Entry> added = new ArrayList<>();
            HistoryId history = others.isEmpty() ? null : HistoryId.after(database, kept);
            if (history != null) {
                // The removed members may go on with the old history. This entry comes first, so
                // that no crash can leave the removals without it.
                ClusterRow row = history.child(HistoryId.Beginning.FORCED, commit + 1).row();
                added.add(
                        Entry.of(
                                opened.state().term(),
                                commit + 1,
                                EntryType.NORMAL,
                                Bytes.wrap(row.entry(/* requestId= */ 1))));
            }
            added.addAll(
                    confChangeEntries(opened, commit + added.size(), isLearner, others.keySet()));
            opened.log().append(added);
            long last = added.isEmpty() ? commit : added.getLast().index();
            HardState state = new HardState(opened.state().term(), opened.state().vote(), last);
            opened.log().saveState(state);
            opened.log().sync();
            log.info(
                    "forcing restart member",
                    "cluster-id",
                    MemberIds.text(opened.metadata().clusterId()),
                    "local-member-id",
                    MemberIds.text(opened.metadata().memberId()),
                    "wal-commit-index",
                    opened.state().commit(),
                    "commit-index",
                    last);
            if (!others.isEmpty()) {
                log.warn(
                        "removed all other members; writes that they acknowledged without this"
                                + " member are lost",
                        "removed-member-ids",
                        others.keySet().stream().map(MemberIds::text).toList(),
                        "last-index",
                        commit,
                        "consequence",
                        "if this member's disk was stalled when it stopped, it can also lack writes that it has acknowledged itself; plinth util recover compares the directories",
                        "remedy",
                        "keep their directories and the backup until you have checked the data;"
                                + " remove --force-new-cluster before you add a member");
            }
            kept.addAll(added);
            return opened.with(state, kept);
        } catch (IOException | RaftDecodeException e) {
            throw new StartException("cannot force a new cluster: " + e.getMessage(), e);
        }
    }

    /** The members after applying all entries, and whether each is a learner. */
    private static SortedMap<Long, Boolean> learnerFlagsById(
            List<Entry> entries, long appliedIndex, ClusterView members)
            throws RaftDecodeException {
        SortedMap<Long, Boolean> isLearnerById = new TreeMap<>(Long::compareUnsigned);
        members.members().forEach((id, member) -> isLearnerById.put(id, member.isLearner()));
        for (Entry entry : entries) {
            if (entry.index() <= appliedIndex || entry.type() != EntryType.CONF_CHANGE) {
                continue;
            }
            ConfChange change = ConfChange.decode(entry.data());
            switch (change.type()) {
                case ADD_NODE -> isLearnerById.put(change.nodeId(), false);
                case ADD_LEARNER_NODE -> isLearnerById.put(change.nodeId(), true);
                case REMOVE_NODE -> isLearnerById.remove(change.nodeId());
                case UPDATE_NODE -> {}
            }
        }
        return isLearnerById;
    }

    /**
     * Builds the entries that make this member a voter and remove all others.
     *
     * @param isLearner whether this member is a learner, which has to become a voter first; null if
     *     it is not in the cluster
     */
    private List<Entry> confChangeEntries(
            OpenedLog opened, long commit, @Nullable Boolean isLearner, Set<Long> others) {
        long self = opened.metadata().memberId();
        List<ConfChange> changes = new ArrayList<>();
        if (isLearner == null) {
            // etcd also uses this address if the database does not contain the member.
            ClusterMember member =
                    new ClusterMember(
                            self,
                            /* name= */ "",
                            List.of("http://localhost:2380"),
                            /* clientUrls= */ List.of(),
                            /* isLearner= */ false);
            changes.add(
                    new ConfChange(
                            /* id= */ 0,
                            ConfChangeType.ADD_NODE,
                            self,
                            Bytes.utf8(MemberJson.write(member))));
        } else if (isLearner) {
            changes.add(
                    new ConfChange(
                            /* id= */ 0,
                            ConfChangeType.ADD_NODE,
                            self,
                            Bytes.utf8(MemberJson.writePromotion(self))));
        }
        for (long id : others) {
            changes.add(ConfChange.of(ConfChangeType.REMOVE_NODE, id));
        }
        List<Entry> entries = new ArrayList<>();
        for (ConfChange change : changes) {
            entries.add(
                    Entry.of(
                            opened.state().term(),
                            commit + 1 + entries.size(),
                            EntryType.CONF_CHANGE,
                            Bytes.wrap(change.toBytes(form))));
        }
        return entries;
    }
}
