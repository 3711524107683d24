package dev.plinth.server.state.cluster;

import static dev.plinth.server.state.cluster.Changes.add;
import static dev.plinth.server.state.cluster.Changes.addLearner;
import static dev.plinth.server.state.cluster.Changes.learner;
import static dev.plinth.server.state.cluster.Changes.promote;
import static dev.plinth.server.state.cluster.Changes.remove;
import static dev.plinth.server.state.cluster.Changes.started;
import static dev.plinth.server.state.cluster.Changes.view;
import static dev.plinth.server.state.cluster.Changes.voter;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MembershipTest {
    private final Backend backend = open();

    private static Backend open() {
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(Path.of("/data"));
        return Backend.open(
                Database.open(
                        disk,
                        Path.of("/data/db"),
                        Backend.databaseOptions().withInitialMapBytes(1 << 20).withPopulate(false)),
                BackendOptions.DEFAULT);
    }

    @AfterEach
    void close() {
        backend.close();
    }

    private Membership member(long id, long learnersMax) {
        return new Membership(backend, id, 1, learnersMax, QuietLog.create());
    }

    private void apply(Membership members, ConfChange... changes) {
        for (ConfChange change : changes) {
            inEntry(() -> {
                if (members.validate(change) == null) {
                    members.apply(change);
                }
            });
        }
    }

    private void publish(Membership members, long id) {
        ClusterMember member = started(voter(id));
        inEntry(() -> members.setMemberAttributes(id, member.name(), member.clientUrls(), true));
    }

    private void inEntry(Runnable work) {
        backend.beginEntry(backend.consistentIndex() + 1, 1);
        work.run();
        backend.endEntry();
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 1, 2, 9})
    void additionIsJudgedByItsOwnLimitWhateverTheFlag(long flag) {
        Membership members = member(1, flag);
        apply(members, add(voter(1)), addLearner(2, 1), addLearner(3, 1), addLearner(4, 2));
        assertThat(members.view().list()).containsExactly(voter(1), learner(2), learner(4));
    }

    @Test
    void additionWithoutLimitIsJudgedByTheFlag() {
        Membership members = member(1, 1);
        apply(members, add(voter(1)), add(learner(2)));
        assertThat(members.takeSnapshotRequest()).isFalse();
        apply(members, add(learner(3)));
        assertThat(members.view().list()).containsExactly(voter(1), learner(2));
        assertThat(members.takeSnapshotRequest()).isTrue();
        assertThat(members.takeSnapshotRequest()).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"3.5.0, 2, 1", "3.5.0, 9, 2", "3.6.0, 2, 2"})
    void additionWithoutLimitIsJudgedLikeAnEtcd35ThatIsAMember(
            String version, long etcdId, long learners) {
        Membership members = member(1, 3);
        members.setRunsEtcd(id -> id == etcdId);
        inEntry(() -> members.setClusterVersion(version, true));
        apply(members, add(voter(1)), add(voter(2)), add(learner(3)), add(learner(4)));
        assertThat(members.view().learnerCount()).isEqualTo(learners);
    }

    /** The cluster has refused learner 3, and has had learner 4 for a while. */
    @ParameterizedTest
    @ValueSource(longs = {0, 1, 9})
    void newMemberReplaysOldAdditionsLikeTheClusterWhateverItsFlag(long flag) {
        Membership members = member(5, flag);
        members.setListedAtJoin(List.of(voter(1), voter(2), learner(5)));
        apply(
                members,
                add(voter(1)),
                add(learner(2)),
                add(learner(3)),
                promote(2),
                add(learner(4)));
        publish(members, 4);
        apply(members, promote(4), remove(4), add(learner(5)), add(learner(6)));
        assertThat(members.view().list()).containsExactly(voter(1), voter(2), learner(5));
        assertThat(members.view().removedIds()).containsExactly(4L);
    }

    @Test
    void wronglyRefusedLearnerIsAddedWhenItStartsOrIsPromoted() {
        Membership members = member(1, 0);
        apply(members, add(voter(1)), add(learner(2)), add(learner(3)), promote(3));
        publish(members, 2);
        assertThat(members.view().list()).containsExactly(voter(1), started(learner(2)), voter(3));
        assertThat(Membership.read(backend)).isEqualTo(members.view());
    }

    @Test
    void receivedDatabaseIsCorrectedByItsSnapshot() {
        Membership members = member(1, 1);
        apply(members, add(voter(1)), add(learner(2)), add(voter(7)));
        ClusterView right = view(voter(1), started(voter(2)), voter(3));
        members.load(
                backend,
                new Snapshot(
                        Bytes.utf8(V2Store.write(right)),
                        new SnapshotMetadata(right.confState(), backend.consistentIndex(), 1)));
        assertThat(members.view()).isEqualTo(right);
        assertThat(Membership.readStored(backend))
                .isEqualTo(new RaftMembers.Stored(right, right.confState(), 3));
    }
}
