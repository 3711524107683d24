package dev.plinth.server.state.cluster;

import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.Snapshot;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.apply.ClusterState.Attributes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Computes the members from raft's snapshot and the entries after it, as etcd 3.5 does at each
 * start. The bucket {@code members} can differ from them. etcd 3.5.1 to 3.5.19 never change a row
 * that exists, so the bucket lacks promotions, new peer URLs and names. After a restore by etcdctl
 * 3.4, it has the former cluster's members, and lacks the new ones until they start.
 *
 * <p>The roles come from the snapshot's configuration. Its V2 store gives only the URLs and names,
 * because etcd marks a learner as a voter there when its peer URLs change. The log also has the
 * changes that the cluster refused. Where the rules cannot tell those apart, the database does.
 */
public final class RaftMembers {
    /**
     * What a database says about the members.
     *
     * @param confState its record {@code meta/confState}; empty if it has none. etcd 3.5 and Plinth
     *     write it at each change, but etcd's restore leaves the former cluster's
     * @param index the last entry that it contains
     */
    public record Stored(ClusterView view, ConfState confState, long index) {}

    private record LoggedChange(long index, ConfChange change) {}

    private final Stored stored;
    private final List<LoggedChange> changes = new ArrayList<>();
    private final Map<Long, Attributes> published;
    private final List<ClusterMember> refusedLearners = new ArrayList<>();

    /** The learners that etcd's V2 store has as voters. etcd refuses to promote them. */
    private final Set<Long> mislabelledLearners = new HashSet<>();

    /** Whether the peer URLs at the snapshot's index are known. If not, the database's are used. */
    private final boolean knowsUrls;

    private ClusterView view;
    private boolean hasDisputedAddition;

    private RaftMembers(Stored stored, Snapshot start, List<Entry> entries) {
        this.stored = stored;
        this.published = Attributes.lastIn(entries);
        ClusterView v2 = start.data() == null ? null : V2Store.read(start.data().toArray());
        this.knowsUrls = v2 != null || start.index() == 0;
        this.view = v2 == null ? ClusterView.EMPTY : ClusterView.EMPTY.withRemoved(v2.removedIds());
        ConfState roles = start.metadata().confState();
        for (long id : ids(roles)) {
            ClusterMember inV2 = v2 == null ? null : v2.members().get(id);
            boolean isLearner = roles.learners().contains(id);
            if (isLearner && inV2 != null && !inV2.isLearner()) {
                mislabelledLearners.add(id);
            }
            ClusterMember member = inV2 != null ? inV2 : stored.view().members().get(id);
            view =
                    view.withoutRemovalOf(id)
                            .withMember(
                                    member == null
                                            ? new ClusterMember(
                                                    id, "", List.of(), List.of(), isLearner)
                                            : member.withRole(isLearner));
        }
    }

    /** Returns the members in a snapshot from the leader, whose database is {@code stored}. */
    public static RaftMembers inSnapshot(Stored stored, Snapshot snapshot) {
        return new RaftMembers(stored, snapshot, List.of());
    }

    /**
     * Returns the members after the last of some entries.
     *
     * @param start the snapshot before the entries. Its data is null if its file is missing
     * @param entries committed entries, which include all that the database has after the snapshot
     * @throws IllegalStateException if no version could have written one of the entries
     */
    public static RaftMembers after(Stored stored, Snapshot start, List<Entry> entries)
            throws RaftDecodeException {
        RaftMembers members = new RaftMembers(stored, start, entries);
        for (Entry entry : entries) {
            if (entry.type() == EntryType.CONF_CHANGE) {
                members.changes.add(
                        new LoggedChange(entry.index(), ConfChange.decode(entry.data())));
            }
        }
        members.addLateLearners();
        members.changes.forEach(members::replay);
        return members;
    }

    /**
     * Returns the members of a database that is newer than the snapshot that announced it. The
     * entries between the two are unknown. So this starts from the snapshot, and takes from the
     * database those differences that a change explains better than a stale row.
     */
    public static ClusterView inNewerDatabase(Stored stored, Snapshot announced) {
        RaftMembers members = inSnapshot(stored, announced);
        ClusterView rows = stored.view();
        ClusterView result = members.view();
        // A version that does not update its rows also leaves out the published attributes.
        boolean areRowsUpdated =
                result.list().stream().noneMatch(each -> lacksAttributesOf(rows, each));
        for (ClusterMember member : result.list()) {
            long id = member.id();
            ClusterMember row = rows.members().get(id);
            if (row == null) {
                result = rows.removedIds().contains(id) ? result.withoutMember(id) : result;
                continue;
            }
            boolean isVoter =
                    !member.isLearner()
                            || stored.confState().voters().contains(id)
                            || (!row.isLearner() && !members.mislabelledLearners.contains(id));
            result = result.withMember((areRowsUpdated ? row : member).withRole(!isVoter));
        }
        List<Long> configured = ids(stored.confState());
        boolean isConfStateCurrent = configured.containsAll(result.members().keySet());
        for (ClusterMember row : rows.list()) {
            // The other rows are former members, or were added after the snapshot. An etcd that
            // replays its log sets the record back, so a new learner may be missing there.
            boolean isNewLearner = row.isLearner() && !row.hasPublished();
            if (!result.members().containsKey(row.id())
                    && isConfStateCurrent
                    && (configured.contains(row.id()) || isNewLearner)) {
                boolean isVoter = stored.confState().voters().contains(row.id());
                result = result.withMember(row.withRole(!isVoter));
            }
        }
        return result;
    }

    private static boolean lacksAttributesOf(ClusterView rows, ClusterMember member) {
        ClusterMember row = rows.members().get(member.id());
        return row != null && member.hasPublished() && !row.hasPublished();
    }

    private static List<Long> ids(ConfState state) {
        return Stream.concat(state.voters().stream(), state.learners().stream()).toList();
    }

    /** Returns the database's view, with these members in place of its own. */
    public ClusterView view() {
        ClusterView result =
                stored.view().withMembersOf(ClusterView.EMPTY).withRemoved(view.removedIds());
        for (ClusterMember member : view.list()) {
            result = result.withoutRemovalOf(member.id()).withMember(withAttributes(member));
        }
        return result;
    }

    private ClusterMember withAttributes(ClusterMember member) {
        Attributes logged = published.get(member.id());
        if (logged != null) {
            return member.withAttributes(logged.name(), logged.clientUrls());
        }
        // A founder has a name before it publishes anything, but not in the V2 store.
        ClusterMember row = stored.view().members().get(member.id());
        return row == null || member.hasPublished()
                ? member
                : member.withAttributes(row.name(), row.clientUrls());
    }

    /** The learners that the entries did not add, because there were too many. */
    List<ClusterMember> refusedLearners() {
        return refusedLearners;
    }

    /** Whether the entries have an addition that etcd's default limit might judge differently. */
    boolean hasDisputedAddition() {
        return hasDisputedAddition;
    }

    /**
     * Adds the learners that this member had refused before the snapshot, and has added after it.
     * See {@link LearnerLimit}.
     */
    private void addLateLearners() {
        Set<Long> active = new HashSet<>(published.keySet());
        Set<Long> addedInLog = new HashSet<>();
        for (LoggedChange logged : changes) {
            ConfChange change = logged.change();
            if (change.type() == ConfChangeType.ADD_NODE
                    || change.type() == ConfChangeType.ADD_LEARNER_NODE) {
                (ChangeRules.context(change).isPromotion() ? active : addedInLog)
                        .add(change.nodeId());
            }
        }
        for (ClusterMember row : stored.view().list()) {
            if (active.contains(row.id())
                    && !addedInLog.contains(row.id())
                    && !view.members().containsKey(row.id())
                    && !view.removedIds().contains(row.id())) {
                view = view.withMember(row.withRole(/* isLearner= */ true));
            }
        }
    }

    private void replay(LoggedChange logged) {
        ConfChange change = logged.change();
        long id = change.nodeId();
        switch (change.type()) {
            case ADD_NODE, ADD_LEARNER_NODE -> {
                MemberJson.Change context = ChangeRules.context(change);
                if (!context.isPromotion()) {
                    add(logged, context.member());
                } else if (isAllowed(change) && wasPromoted(logged)) {
                    view = view.withMember(member(id).withRole(/* isLearner= */ false));
                }
            }
            case REMOVE_NODE -> {
                if (isAllowed(change)) {
                    view = view.withoutMember(id);
                }
            }
            case UPDATE_NODE -> {
                if (isAllowed(change)) {
                    update(logged, ChangeRules.context(change).member());
                }
            }
        }
    }

    private boolean isAllowed(ConfChange change) {
        return ChangeRules.refusal(view, change) == null;
    }

    private boolean isApplied(LoggedChange logged) {
        return logged.index() <= stored.index();
    }

    private ClusterMember member(long id) {
        return Objects.requireNonNull(view.members().get(id));
    }

    private void add(LoggedChange logged, ClusterMember added) {
        EtcdError refusal = ChangeRules.refusal(view, logged.change());
        if (refusal == EtcdError.MEMBER_EXISTS || refusal == EtcdError.MEMBER_NOT_FOUND) {
            return;
        }
        ClusterMember row = stored.view().members().get(added.id());
        boolean isAccepted;
        if (!isApplied(logged)) {
            isAccepted = refusal == null;
        } else if (row != null
                || stored.view().removedIds().contains(added.id())
                || published.containsKey(added.id())) {
            isAccepted = row == null || !isAddedAgainInRoleOf(row, logged);
        } else {
            isAccepted = refusal == null && knowsUrls && !added.isLearner();
        }
        if (added.isLearner()) {
            hasDisputedAddition |= !isAccepted || view.learnerCount() > 0;
            if (!isAccepted) {
                refusedLearners.add(added);
            }
        }
        if (isAccepted) {
            view = view.withMember(knowsUrls || row == null ? added : withUrlsOf(row, added));
        }
    }

    private static ClusterMember withUrlsOf(ClusterMember row, ClusterMember member) {
        return member.withPeerUrls(row.peerUrls());
    }

    /**
     * Whether a later addition explains the row better than this one. Requests with the same URLs
     * get the same ID within one second, so a refused learner can come back as a voter.
     */
    private boolean isAddedAgainInRoleOf(ClusterMember row, LoggedChange logged) {
        ConfChangeType type =
                row.isLearner() ? ConfChangeType.ADD_LEARNER_NODE : ConfChangeType.ADD_NODE;
        return logged.change().type() != type
                && changes.stream()
                        .filter(later -> later.index() > logged.index() && isApplied(later))
                        .map(LoggedChange::change)
                        .filter(later -> later.nodeId() == row.id() && later.type() == type)
                        .anyMatch(later -> !ChangeRules.context(later).isPromotion());
    }

    /**
     * Whether a promotion that the rules allow took effect. Plinth promotes a mislabelled learner
     * and etcd does not, so the answer is in what the database has recorded.
     */
    private boolean wasPromoted(LoggedChange logged) {
        long id = logged.change().nodeId();
        return !mislabelledLearners.contains(id)
                || !isApplied(logged)
                || stored.confState().voters().contains(id)
                || stored.view().removedIds().contains(id);
    }

    private void update(LoggedChange logged, ClusterMember wanted) {
        ClusterMember old = member(wanted.id());
        if (wanted.isLearner()) {
            mislabelledLearners.remove(old.id());
        } else if (old.isLearner()) {
            mislabelledLearners.add(old.id());
        }
        if (knowsUrls || !isApplied(logged)) {
            view = view.withMember(withUrlsOf(wanted, old));
        }
    }
}
