package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.WireForm;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.consensus.MemberCluster.Sent;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A write that is under way when the leader changes is carried out, and only once. */
final class LostProposalTest {
    private static final long ELECTION_NANOS = 30 * OneMember.TICK_NANOS;

    private final MemberCluster cluster;
    private final int leader;
    private final int follower;

    LostProposalTest(@TempDir Path dir) {
        cluster = new MemberCluster(dir, 3);
        leader = cluster.leader();
        follower = (leader + 1) % 3;
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    /** Pauses the leader, and leaves a follower's proposal on the wire to it. */
    private OneMember.Outcome forwardToPausedLeader() {
        cluster.stop(leader);
        OneMember.Outcome write = cluster.at(follower).propose();
        cluster.settle();
        return write;
    }

    private Sent takeForwarded() {
        Sent sent =
                cluster.wire.stream()
                        .filter(each -> each.is(MessageType.PROP))
                        .findFirst()
                        .orElseThrow();
        cluster.wire.remove(sent);
        return sent;
    }

    private void moveLeader(int from, int to) {
        var _ = cluster.at(from).consensus.member().transferLeadership(OneMember.id(to));
        cluster.pass(2 * OneMember.TICK_NANOS);
        assertThat(cluster.leader()).isEqualTo(to);
    }

    private void assertAppliedOnce(OneMember.Outcome write) {
        assertThat(write.result).isNotNull();
        assertThat(cluster.at(follower).appliedIds).containsOnlyOnce(write.requestId());
    }

    @Test
    void writeForwardedToAFailedLeaderGoesToTheNextOne() {
        OneMember.Outcome write = forwardToPausedLeader();
        cluster.pass(ELECTION_NANOS);
        assertAppliedOnce(write);

        cluster.goOn(leader);
        cluster.pass(ELECTION_NANOS);
        assertAppliedOnce(write);
    }

    @Test
    void firstAttemptIsIgnoredByItsLeaderInALaterTerm() {
        OneMember.Outcome write = forwardToPausedLeader();
        Sent first = takeForwarded();
        cluster.goOn(leader);
        moveLeader(leader, follower);
        moveLeader(follower, leader);

        cluster.wire.add(first);
        cluster.pass(2 * OneMember.TICK_NANOS);
        assertAppliedOnce(write);
        assertThat(cluster.at(leader).consensus.droppedForwardedWrites()).isZero();
    }

    @Test
    void writeThatTheNextLeaderCommitsIsNotRepeated() {
        OneMember.Outcome write = forwardToPausedLeader();
        cluster.deliver(sent -> sent.is(MessageType.PROP));
        cluster.at(leader).raftTurn();
        assertThat(cluster.wire).anyMatch(sent -> sent.is(MessageType.APP) && sent.bytes() > 0);
        cluster.pass(ELECTION_NANOS);
        assertAppliedOnce(write);
    }

    @Test
    void writeOfADeposedLeaderGoesToItsSuccessor() {
        cluster.stop(leader);
        OneMember.Outcome write = cluster.at(leader).propose();
        cluster.at(leader).raftTurn();
        cluster.wire.clear();
        cluster.pass(ELECTION_NANOS);

        cluster.goOn(leader);
        cluster.pass(5 * OneMember.TICK_NANOS);
        assertAppliedOnce(write);
    }

    @Test
    void decisionOfADeposedLeaderIsNotRepeatedWithTheWritesAroundIt() {
        cluster.stop(leader);
        OneMember.Outcome before = cluster.at(leader).propose();
        OneMember.Outcome decision = cluster.at(leader).propose();
        OneMember.Outcome after = cluster.at(leader).propose();
        decision.isRepeatable = false;
        cluster.at(leader).raftTurn();
        cluster.wire.clear();
        cluster.pass(ELECTION_NANOS);

        cluster.goOn(leader);
        cluster.pass(OneMember.TIMEOUT_NANOS);
        assertAppliedOnce(before);
        assertAppliedOnce(after);
        assertThat(cluster.at(follower).appliedIds).doesNotContain(decision.requestId());
    }

    @Test
    void writeWhoseCallerHasLeftIsNotRepeated() {
        OneMember.Outcome write = forwardToPausedLeader();
        write.isGivenUp = true;
        cluster.pass(ELECTION_NANOS);
        assertThat(write.refusedWith()).isEqualTo(EtcdError.REQUEST_CANCELED);
        assertThat(cluster.at(follower).appliedIds).doesNotContain(write.requestId());
    }

    @Test
    void earlierReleasesDoNotSeeAProposal() throws RaftDecodeException {
        var _ = forwardToPausedLeader();
        Message sent = takeForwarded().message();
        byte[] encoded = sent.toBytes(WireForm.V3_5);

        int typeTag = 8;
        assertThat(encoded).startsWith(typeTag, MessageType.HEARTBEAT_RESP.number());
        assertThat(Message.decode(encoded, 0, encoded.length)).hasToString(sent.toString());
    }
}
