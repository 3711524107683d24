package dev.plinth.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.MessageType;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the followers do when the transport reports that the leader's process has ended. */
final class EndedLeaderTest {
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
                cluster.at(place).consensus.receiver().ended(OneMember.id(leader));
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
    void aLeaderThatIsHeardStays() {
        long term = cluster.at(leader).consensus.raftLoop().status().term();
        cluster.at(follower).consensus.receiver().ended(OneMember.id(leader));
        cluster.pass(30 * OneMember.TICK_NANOS);
        assertThat(cluster.leaderSeenBy(follower)).isEqualTo(leader);
        assertThat(cluster.at(leader).consensus.raftLoop().status().term()).isEqualTo(term);
    }
}
