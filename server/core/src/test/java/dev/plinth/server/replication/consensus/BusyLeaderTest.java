package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.MessageType;
import dev.plinth.server.replication.proposals.ProposalPacer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The leader of three members has seen its rounds become slow, and has a batch on its way. */
final class BusyLeaderTest {
    @TempDir Path dir;

    private final List<String> wakes = new ArrayList<>();
    private MemberCluster cluster;
    private OneMember leader;
    private RaftLoop raft;

    @BeforeEach
    void load() {
        cluster = new MemberCluster(dir, 3);
        leader = cluster.at(cluster.leader());
        raft = leader.consensus.raftLoop();
        for (int round = 0; round < 10; round++) {
            leader.propose();
            leader.raftTurn();
            leader.stall(round * 1_000_000L);
            cluster.settle();
        }
        for (int i = 0; i < ProposalPacer.BUSY_ENTRIES; i++) {
            leader.propose();
        }
        leader.raftTurn();
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    private List<Integer> batchesToAFollower() {
        int follower = (cluster.leader() + 1) % 3;
        return cluster.wire.stream()
                .filter(sent -> sent.to() == follower && sent.is(MessageType.APP))
                .map(sent -> sent.message().entries().size())
                .toList();
    }

    @Test
    void proposalsAreCollectedUntilTheGapHasPassed() {
        for (int i = 0; i < 3; i++) {
            leader.propose();
            leader.raftTurn();
        }
        assertThat(batchesToAFollower()).containsExactly(ProposalPacer.BUSY_ENTRIES);
        assertThat(raft.idleNanosMax()).isBetween(1L, ProposalPacer.GAP_NANOS_MAX);
        leader.stall(raft.idleNanosMax());
        leader.raftTurn();
        assertThat(batchesToAFollower()).containsExactly(ProposalPacer.BUSY_ENTRIES, 3);
        assertThat(raft.idleNanosMax()).isGreaterThan(ProposalPacer.GAP_NANOS_MAX);
    }

    @Test
    void forwardedProposalsAreCollectedToo() {
        List<OneMember.Outcome> outcomes = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            OneMember follower = cluster.at((cluster.leader() + 1 + i % 2) % 3);
            outcomes.add(follower.propose());
            follower.raftTurn();
            cluster.deliver(sent -> sent.is(MessageType.PROP));
            leader.raftTurn();
        }
        assertThat(batchesToAFollower()).containsExactly(ProposalPacer.BUSY_ENTRIES);
        leader.stall(raft.idleNanosMax());
        leader.raftTurn();
        assertThat(batchesToAFollower()).containsExactly(ProposalPacer.BUSY_ENTRIES, 4);
        cluster.settle();
        assertThat(outcomes).allMatch(outcome -> outcome.result != null);
    }

    @Test
    void collectedProposalIsDroppedIfTheLeaderWasFrozenMeanwhile() {
        OneMember follower = cluster.at((cluster.leader() + 1) % 3);
        follower.propose();
        follower.raftTurn();
        cluster.deliver(sent -> sent.is(MessageType.PROP));
        leader.raftTurn();
        leader.stall(MessageReceiver.PROPOSAL_WAIT_NANOS_MAX);
        leader.raftTurn();
        assertThat(batchesToAFollower()).containsExactly(ProposalPacer.BUSY_ENTRIES);
    }

    @Test
    void collectedProposalsFollowAsSoonAsTheBatchIsApplied() {
        OneMember.Outcome late = leader.propose();
        cluster.settle();
        assertThat(late.result).isNotNull();
    }

    @Test
    void inlineTurnWakesTheLoopsThreadForTheEndOfTheGap() {
        leader.consensus.connect(PeerTransport.NONE, () -> wakes.add("raft"), () -> {}, () -> {});
        leader.propose();
        wakes.clear();
        raft.doWorkInline();
        raft.doWorkInline();
        assertThat(wakes).containsExactly("raft");
    }

    @Test
    void logWriterIsWokenForANewCommitIndexOnlyByTheNextTick() {
        leader.turn();
        cluster.stop(cluster.leader());
        cluster.settle();
        leader.consensus.connect(PeerTransport.NONE, () -> {}, () -> wakes.add("log"), () -> {});
        long before = raft.committedIndex();
        cluster.deliver(_ -> true);
        leader.raftTurn();
        assertThat(raft.committedIndex()).isEqualTo(before + ProposalPacer.BUSY_ENTRIES);
        assertThat(wakes).isEmpty();
        leader.stall(OneMember.TICK_NANOS);
        leader.raftTurn();
        assertThat(wakes).containsExactly("log");
    }
}
