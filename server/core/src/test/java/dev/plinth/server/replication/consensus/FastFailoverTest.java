package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the followers do when the transport reports that the leader's process has ended. */
final class FastFailoverTest {
    /** Less than an election timeout, which is 10 ticks. */
    private static final long SOON_NANOS = 6 * OneMember.TICK_NANOS;

    @TempDir Path dir;

    private MemberCluster cluster;
    private int leader;
    private int follower;

    @BeforeEach
    void start() {
        cluster = new MemberCluster(dir, 3);
        leader = cluster.leader();
        follower = (leader + 1) % 3;
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    private void reportEnded() {
        for (int place = 0; place < 3; place++) {
            if (place != leader) {
                cluster.at(place).consensus.receiver().processEnded(OneMember.id(leader));
            }
        }
        cluster.settle();
    }

    @Test
    void anotherMemberLeadsBeforeTheElectionTimeout() {
        cluster.stop(leader);
        reportEnded();
        cluster.pass(SOON_NANOS);
        assertThat(cluster.leaderSeenBy(follower)).isNotEqualTo(leader);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void warmMemberLeadsAfterOneTick(int placesAfterLeader) {
        int warm = (leader + placesAfterLeader) % 3;
        cluster.cold.add(3 - leader - warm);
        cluster.stop(leader);
        reportEnded();
        cluster.pass(OneMember.TICK_NANOS);
        assertThat(cluster.leaderSeenBy(warm)).isEqualTo(warm);
    }

    @Test
    void membersThatAreAllColdDoNotWait() {
        cluster.cold.addAll(List.of(0, 1, 2));
        cluster.stop(leader);
        reportEnded();
        cluster.pass(OneMember.TICK_NANOS);
        assertThat(cluster.leaderSeenBy(follower)).isIn(follower, 3 - leader - follower);
    }

    @Test
    void proposalWaitsForTheNextLeader() {
        cluster.stop(leader);
        reportEnded();
        OneMember.Outcome write = cluster.at(follower).propose();
        cluster.settle();
        assertThat(cluster.wire).noneMatch(sent -> sent.is(MessageType.PROP));
        cluster.pass(SOON_NANOS);
        assertThat(write.result).isNotNull();
    }

    @Test
    void readOnItsWayToTheOldLeaderWaitsForTheNextOne() {
        cluster.stop(leader);
        MemberCluster.Read read = cluster.read(follower);
        cluster.settle();
        reportEnded();
        cluster.pass(SOON_NANOS);
        assertThat(read.outcome).isEqualTo("passed");
    }

    /** An etcd follows a silent leader for up to two election timeouts. */
    @Test
    void leaderIsExpectedForTwoElectionTimeouts() {
        ConsensusMember member = cluster.at(follower).consensus.member();
        cluster.stop(leader);
        cluster.stop((leader + 2) % 3);
        reportEnded();
        cluster.pass(19 * OneMember.TICK_NANOS);
        assertThat(member.leaderId()).isZero();
        assertThat(member.expectsLeader()).isTrue();
        cluster.pass(OneMember.TICK_NANOS);
        assertThat(member.expectsLeader()).isFalse();
    }

    @Test
    void restartedMemberExpectsALeaderForTwoElectionTimeouts() {
        cluster.stop(leader);
        cluster.stop((leader + 2) % 3);
        cluster.restart(follower);
        ConsensusMember member = cluster.at(follower).consensus.member();
        cluster.pass(19 * OneMember.TICK_NANOS);
        assertThat(member.leaderId()).isZero();
        assertThat(member.expectsLeader()).isTrue();
        cluster.pass(OneMember.TICK_NANOS);
        assertThat(member.expectsLeader()).isFalse();
    }

    private MemberCluster.Read ensureLeadership() {
        MemberCluster.Read confirmation = new MemberCluster.Read();
        cluster.at(leader).consensus.member().ensureLeadership(confirmation);
        return confirmation;
    }

    @Test
    void leaderIsTrustedForHalfAnElectionTimeoutAfterAQuorumHasConfirmedIt() {
        MemberCluster.Read first = ensureLeadership();
        assertThat(first.outcome).isEqualTo("open");
        cluster.settle();
        assertThat(first.outcome).isEqualTo("passed");

        cluster.pass(4 * OneMember.TICK_NANOS);
        assertThat(ensureLeadership().outcome).isEqualTo("passed");
        cluster.pass(OneMember.TICK_NANOS);
        assertThat(ensureLeadership().outcome).isEqualTo("open");
    }

    @Test
    void leaderIsConfirmedWhileItsApplyLoopIsBehind() {
        cluster.at(leader).isApplyStalled = true;
        OneMember.Outcome write = cluster.at(leader).propose();
        cluster.settle();
        MemberCluster.Read confirmation = ensureLeadership();
        cluster.settle();
        assertThat(write.isOpen()).isTrue();
        assertThat(confirmation.outcome).isEqualTo("passed");
    }

    @Test
    void newLeaderProlongsLeasesUntilAnEtcdWouldHaveSteppedDown() {
        cluster.stop(leader);
        reportEnded();
        cluster.pass(SOON_NANOS);
        assertThat(cluster.at(cluster.leaderSeenBy(follower)).leaseExtensionNanos)
                .isGreaterThan(20 * OneMember.TICK_NANOS);
    }

    /** An etcd that wins so early would end leases that the old leader still renews. */
    @Test
    void etcdGetsNoVoteBeforeTheElectionTimeout() {
        int etcd = (leader + 2) % 3;
        cluster.stop(leader);
        cluster.stop(etcd);
        reportEnded();
        cluster.pass(SOON_NANOS);
        assertThat(getsPreVote(etcd)).isFalse();
        cluster.pass(SOON_NANOS);
        assertThat(getsPreVote(etcd)).isTrue();
    }

    private boolean getsPreVote(int candidate) {
        ConsensusMember voter = cluster.at(follower).consensus.member();
        Message request =
                Message.of(MessageType.PRE_VOTE)
                        .from(OneMember.id(candidate))
                        .to(voter.memberId())
                        .term(voter.raftTerm() + 1)
                        .logTerm(voter.raftTerm())
                        .index(voter.committedIndex())
                        .build();
        cluster.wire.add(new MemberCluster.Sent(candidate, follower, request));
        cluster.settle();
        return cluster.wire.stream()
                .anyMatch(sent -> sent.is(MessageType.PRE_VOTE_RESP) && !sent.message().reject());
    }

    @Test
    void aLeaderThatIsHeardStays() {
        long term = cluster.at(leader).consensus.raftLoop().status().term();
        cluster.at(follower).consensus.receiver().processEnded(OneMember.id(leader));
        cluster.pass(30 * OneMember.TICK_NANOS);
        assertThat(cluster.leaderSeenBy(follower)).isEqualTo(leader);
        assertThat(cluster.at(leader).consensus.raftLoop().status().term()).isEqualTo(term);
    }
}
