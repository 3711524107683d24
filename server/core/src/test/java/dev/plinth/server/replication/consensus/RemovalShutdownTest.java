package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A removed member must keep running until the others no longer need it. When it closes its
 * connections, messages that the others have not read yet are lost.
 */
final class RemovalShutdownTest {
    private static final long ELECTION_NANOS = 50 * OneMember.TICK_NANOS;

    @TempDir Path dir;

    private static void requireWorking(MemberCluster cluster, int place) {
        OneMember.Outcome write = cluster.at(place).propose();
        cluster.settle();
        assertThat(write.result).as("a write through the remaining member").isNotNull();
    }

    /** Removes the leader of two voters. The other one does not know yet that this is committed. */
    private static void removeUnnoticed(MemberCluster cluster, int leader) {
        cluster.remove(leader, leader);
        long id = OneMember.id(leader);
        while (cluster.at(leader).membership.view().members().containsKey(id)) {
            cluster.at(leader).turn();
            if (cluster.deliver(_ -> true) == 0) {
                cluster.at(1 - leader).turn();
            }
        }
    }

    @Test
    void otherMemberLeadsWhenTheLeaderOfTwoIsRemoved() {
        try (MemberCluster cluster = new MemberCluster(dir, 2)) {
            int removed = cluster.leader();
            int left = 1 - removed;
            cluster.remove(removed, removed);
            cluster.settle();
            assertThat(cluster.at(removed).hasLeft).isFalse();
            assertThat(cluster.at(removed).propose().refusedWith()).isEqualTo(EtcdError.STOPPED);
            assertThat(cluster.read(removed).outcome).isEqualTo("STOPPED");
            cluster.pass(ELECTION_NANOS);
            assertThat(cluster.at(removed).hasLeft).isTrue();
            assertThat(cluster.leaderSeenBy(left)).isEqualTo(left);
            requireWorking(cluster, left);
        }
    }

    /** If the removed leader is an etcd, it still renews leases for a while. */
    @Test
    void memberThatRestartsAloneAfterARemovalProlongsLeasesAsInACluster() {
        try (MemberCluster cluster = new MemberCluster(dir, 2)) {
            int removed = cluster.leader();
            int left = 1 - removed;
            cluster.remove(removed, removed);
            cluster.pass(ELECTION_NANOS);
            cluster.at(left).backend.forceCommit();
            cluster.restart(left);
            cluster.pass(ELECTION_NANOS);
            assertThat(cluster.at(left).consensus.startedAlone()).isTrue();
            assertThat(cluster.at(left).leaseExtensionNanos)
                    .isGreaterThan(20 * OneMember.TICK_NANOS);
        }
    }

    /**
     * The other member is paused when the leader announces the removal, and stays so for several
     * election timeouts.
     */
    @Test
    void removedLeaderWaitsForAPausedMember() {
        try (MemberCluster cluster = new MemberCluster(dir, 2)) {
            int removed = cluster.leader();
            int left = 1 - removed;
            removeUnnoticed(cluster, removed);
            cluster.stop(left);
            cluster.pass(4 * ELECTION_NANOS);
            assertThat(cluster.at(removed).hasLeft).isFalse();
            cluster.wire.clear();
            cluster.goOn(left);
            cluster.pass(2 * ELECTION_NANOS);
            assertThat(cluster.leaderSeenBy(left)).isEqualTo(left);
            requireWorking(cluster, left);
        }
    }

    /** Two removals were accepted at the same time. The second one takes effect after the first. */
    @Test
    void theLastVoterCannotBeRemoved() {
        try (MemberCluster cluster = new MemberCluster(dir, 2)) {
            int leader = cluster.leader();
            cluster.remove(leader, 1 - leader);
            cluster.pass(ELECTION_NANOS);
            cluster.remove(leader, leader);
            cluster.settle();
            assertThat(cluster.refusals)
                    .extracting(RefusedException::error)
                    .containsExactly(EtcdError.NOT_ENOUGH_STARTED_MEMBERS);
            requireWorking(cluster, leader);
        }
    }

    /** The learner knows of the removal, and the remaining voter does not. */
    @Test
    void removedLeaderDoesNotLeaveOnALearnersWord() {
        try (MemberCluster cluster = new MemberCluster(dir, 2)) {
            int removed = cluster.leader();
            int left = 1 - removed;
            cluster.addLearner(removed);
            removeUnnoticed(cluster, removed);
            cluster.stop(left);
            cluster.at(removed).consensus.receiver().removalReportedBy(MemberCluster.LEARNER);
            cluster.pass(4 * ELECTION_NANOS);
            assertThat(cluster.at(removed).hasLeft).isFalse();
            cluster.wire.clear();
            cluster.goOn(left);
            cluster.pass(2 * ELECTION_NANOS);
            requireWorking(cluster, left);
        }
    }

    /** The remaining member needs this vote until it learns that it is the sole voter. */
    @Test
    void removedLeaderStillVotesAfterARestart() {
        try (MemberCluster cluster = new MemberCluster(dir, 2)) {
            int removed = cluster.leader();
            int left = 1 - removed;
            removeUnnoticed(cluster, removed);
            cluster.restart(removed);
            cluster.restart(left);
            cluster.pass(3 * ELECTION_NANOS);
            assertThat(cluster.leaderSeenBy(left)).isEqualTo(left);
            requireWorking(cluster, left);
            assertThat(cluster.at(removed).hasLeft).isTrue();
        }
    }

    /** After its removal, the leader's log got an entry that the other member never received. */
    @Test
    void removedLeaderVotesForAMemberWithAShorterLog() {
        try (MemberCluster cluster = new MemberCluster(dir, 2)) {
            int removed = cluster.leader();
            int left = 1 - removed;
            cluster.remove(removed, removed);
            cluster.at(removed).turn();
            var _ = cluster.deliver(_ -> true);
            var _ = cluster.at(removed).propose();
            long id = OneMember.id(removed);
            while (cluster.at(removed).membership.view().members().containsKey(id)) {
                cluster.at(left).turn();
                var _ = cluster.deliver(sent -> sent.to() == removed);
                cluster.at(removed).turn();
            }
            cluster.restart(removed);
            cluster.pass(4 * ELECTION_NANOS);
            assertThat(cluster.leaderSeenBy(left)).isEqualTo(left);
            requireWorking(cluster, left);
        }
    }

    @Test
    void removedFollowerLeavesAndTheOthersKeepWorking() {
        try (MemberCluster cluster = new MemberCluster(dir, 3)) {
            int leader = cluster.leader();
            int removed = (leader + 1) % 3;
            cluster.remove(removed, removed);
            cluster.pass(ELECTION_NANOS);
            assertThat(cluster.at(removed).hasLeft).isTrue();
            assertThat(cluster.refusals).isEmpty();
            requireWorking(cluster, leader);
            requireWorking(cluster, (leader + 2) % 3);
        }
    }

    /** All other members are down and will never answer. */
    @Test
    void removedMemberEventuallyLeaves() {
        try (MemberCluster cluster = new MemberCluster(dir, 2)) {
            int removed = cluster.leader();
            removeUnnoticed(cluster, removed);
            cluster.stop(1 - removed);
            cluster.pass(RemovalShutdown.STAY_NANOS_MAX + ELECTION_NANOS);
            assertThat(cluster.at(removed).hasLeft).isTrue();
        }
    }
}
