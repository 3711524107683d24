package dev.plinth.server.state.cluster;

import static dev.plinth.server.state.cluster.Changes.add;
import static dev.plinth.server.state.cluster.Changes.learner;
import static dev.plinth.server.state.cluster.Changes.promote;
import static dev.plinth.server.state.cluster.Changes.remove;
import static dev.plinth.server.state.cluster.Changes.started;
import static dev.plinth.server.state.cluster.Changes.update;
import static dev.plinth.server.state.cluster.Changes.view;
import static dev.plinth.server.state.cluster.Changes.voter;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.api.membershippb.ClusterMemberAttrSetRequest;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.WireForm;
import dev.plinth.server.state.apply.EntryWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class RaftMembersTest {
    private static final List<String> MOVED = List.of("http://moved:1");

    private Snapshot start = Snapshot.EMPTY;
    private final List<Entry> entries = new ArrayList<>();

    private void snapshot(ClusterView members) {
        snapshot(members.confState(), members);
    }

    private void snapshot(ConfState roles, ClusterView v2) {
        start = new Snapshot(Bytes.utf8(V2Store.write(v2)), new SnapshotMetadata(roles, 50, 2));
    }

    private long lastIndex() {
        return start.index() + entries.size();
    }

    private void log(ConfChange... changes) {
        for (ConfChange change : changes) {
            Bytes data = Bytes.wrap(change.toBytes(WireForm.V3_5));
            entries.add(Entry.of(2, lastIndex() + 1, EntryType.CONF_CHANGE, data));
        }
    }

    private void publish(ClusterMember member) {
        var request = ClusterMemberAttrSetRequest.newBuilder().setMemberID(member.id());
        request.getMemberAttributesBuilder()
                .setName(member.name())
                .addAllClientUrls(member.clientUrls());
        byte[] data =
                EntryWriter.encode(
                        InternalRaftRequest.CLUSTER_MEMBER_ATTR_SET_FIELD_NUMBER,
                        request.build(),
                        RequestHeader.newBuilder().setID(1).build());
        entries.add(Entry.of(2, lastIndex() + 1, EntryType.NORMAL, Bytes.wrap(data)));
    }

    private RaftMembers replay(ClusterView rows, ConfState recorded) throws RaftDecodeException {
        return RaftMembers.after(
                new RaftMembers.Stored(rows, recorded, lastIndex()), start, entries);
    }

    private List<ClusterMember> members(ClusterView rows) throws RaftDecodeException {
        return replay(rows, ConfState.EMPTY).view().list();
    }

    @Test
    void logWithoutSnapshotGivesThePromotionUrlsAndNamesThatTheRowsLack() throws Exception {
        log(add(voter(1)), add(learner(2)), promote(2), update(voter(1).withPeerUrls(MOVED)));
        publish(started(voter(2)));
        assertThat(members(view(voter(1), learner(2))))
                .containsExactly(voter(1).withPeerUrls(MOVED), started(voter(2)));
    }

    @Test
    void snapshotReplacesTheMembersAndRemovalsOfAFormerCluster() throws Exception {
        snapshot(view(started(voter(1)), voter(2)).withRemoved(Set.of(3L)));
        ClusterView rows = view(voter(7), voter(8)).withRemoved(Set.of(2L)).withVersion("3.5.0");
        ClusterView corrected = replay(rows, rows.confState()).view();
        assertThat(corrected.list()).containsExactly(started(voter(1)), voter(2));
        assertThat(corrected.removedIds()).containsExactly(3L);
        assertThat(corrected.version()).isEqualTo("3.5.0");
    }

    @Test
    void refusedChangesStayRefused() throws Exception {
        snapshot(view(voter(1), learner(2)));
        ClusterMember sameUrl = voter(4).withPeerUrls(voter(1).peerUrls());
        log(add(learner(3)), add(sameUrl), promote(9), remove(1));
        log(update(learner(2).withPeerUrls(voter(1).peerUrls())));
        RaftMembers members = replay(view(voter(1), learner(2)), ConfState.EMPTY);
        assertThat(members.view().list()).containsExactly(voter(1), learner(2));
        assertThat(members.refusedLearners()).containsExactly(learner(3));
        assertThat(members.hasDisputedAddition()).isTrue();
    }

    @Test
    void secondLearnerStaysIfTheDatabaseHasIt() throws Exception {
        snapshot(view(voter(1), learner(2)));
        log(add(learner(3)));
        ClusterView rows = view(voter(1), learner(2), learner(3));
        assertThat(members(rows)).isEqualTo(rows.list());
    }

    @Test
    void refusedLearnerCanReturnAsVoterWithTheSameId() throws Exception {
        snapshot(view(voter(1), learner(2)));
        log(add(learner(3)), add(voter(3)));
        ClusterView rows = view(voter(1), learner(2), voter(3));
        assertThat(members(rows)).isEqualTo(rows.list());
    }

    @Test
    void addedVoterCountsWithoutItsRow() throws Exception {
        snapshot(view(voter(1)));
        log(add(voter(2)));
        assertThat(members(view(voter(1)))).containsExactly(voter(1), voter(2));
    }

    @Test
    void learnerThatWasAddedLateSurvivesARestart() throws Exception {
        snapshot(view(voter(1), learner(2)));
        publish(started(learner(3)));
        ClusterView rows = view(voter(1), learner(2), started(learner(3)));
        assertThat(members(rows)).isEqualTo(rows.list());
    }

    @Test
    void rolesAreCorrectedWithoutTheSnapshotsFile() throws Exception {
        ConfState roles = ConfState.of(List.of(1L, 2L), List.of());
        start = new Snapshot(null, new SnapshotMetadata(roles, 50, 2));
        log(add(learner(3)), promote(3), add(voter(4)));
        assertThat(members(view(voter(1), learner(2), learner(3), voter(7))))
                .containsExactly(voter(1), voter(2), voter(3));
    }

    @Test
    void learnerWithNewUrlsIsNoVoterAlthoughEtcdCallsItOne() throws Exception {
        ClusterView labelled = view(voter(1), voter(2));
        ConfState roles = view(voter(1), learner(2)).confState();
        snapshot(roles, labelled);
        log(promote(2));
        assertThat(replay(labelled, roles).view().confState()).as("by etcd").isEqualTo(roles);
        assertThat(replay(labelled, labelled.confState()).view())
                .as("by Plinth")
                .isEqualTo(labelled);
    }

    @Test
    void newerDatabaseKeepsItsChangesButNotItsStaleRows() {
        snapshot(view(started(voter(1)), started(voter(2)), learner(3), voter(4)));
        ClusterView rows =
                view(voter(1), learner(2), learner(3), learner(5), voter(7))
                        .withRemoved(Set.of(4L));
        ConfState recorded = ConfState.of(List.of(1L, 2L, 3L), List.of(5L));
        assertThat(
                        RaftMembers.inNewerDatabase(
                                        new RaftMembers.Stored(rows, recorded, 60), start)
                                .list())
                .containsExactly(started(voter(1)), started(voter(2)), voter(3), learner(5));
    }
}
