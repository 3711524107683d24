package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.state.result.RefusedException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The leader of two members stalls while the other one is elected (etcd issue 15247). The test
 * plays the other member.
 */
final class StalledLeaderTest {
    private static final int ELECTION_TICKS = 10;
    private static final long TERM = 2;
    private static final long OTHER = OneMember.id(1);

    @TempDir Path dir;

    private final MemoryLog log = new MemoryLog();
    private final List<String> responses = new ArrayList<>();
    private OneMember member;

    @BeforeEach
    void elect() {
        member = new OneMember(dir.resolve("db"), log, 2, false);
        member.settle();
        member.advance(2 * ELECTION_TICKS * OneMember.TICK_NANOS);
        receive(MessageType.PRE_VOTE_RESP, TERM);
        receive(MessageType.VOTE_RESP, TERM);
        assertThat(member.consensus.member().leaderId()).isEqualTo(OneMember.id(0));
        assertThat(member.consensus.member().raftTerm()).isEqualTo(TERM);
        for (int i = 0; i < 3 * ELECTION_TICKS; i++) {
            receive(MessageType.HEARTBEAT_RESP, TERM);
            member.advance(OneMember.TICK_NANOS);
        }
    }

    @AfterEach
    void close() {
        member.close();
    }

    private void arrive(MessageType type, long term) {
        Message message = Message.of(type).from(OTHER).to(OneMember.id(0)).term(term).build();
        assertThat(member.consensus.receiver().receive(List.of(message), () -> {})).isTrue();
    }

    private void receive(MessageType type, long term) {
        arrive(type, term);
        member.settle();
    }

    private void ensureLeadership() {
        member.consensus
                .member()
                .ensureLeadership(
                        new BarrierCallback() {
                            @Override
                            public void passed() {
                                responses.add("passed");
                            }

                            @Override
                            public void failed(RefusedException reason) {
                                responses.add(reason.error().toString());
                            }
                        });
    }

    @Test
    void leadershipIsNotConfirmedByTheFirstTickAfterAStall() {
        member.stall(5 * ELECTION_TICKS * OneMember.TICK_NANOS);
        member.raftTurn();
        ensureLeadership();
        assertThat(responses).isEmpty();
        receive(MessageType.HEARTBEAT, TERM + 1);
        assertThat(responses).isNotEmpty().doesNotContain("passed");
    }

    @Test
    void leadershipIsNotConfirmedDuringAStall() {
        member.stall(5 * ELECTION_TICKS * OneMember.TICK_NANOS);
        ensureLeadership();
        assertThat(responses).isEmpty();
    }

    /** The other member leads already, and this one forwards proposals to it. */
    @Test
    void leaderOnlyProposalsAreNotForwardedToTheNewLeader() {
        OneMember.Outcome revocation = member.propose(TERM);
        OneMember.Outcome write = member.propose();
        arrive(MessageType.HEARTBEAT, TERM + 1);
        member.settle();
        assertThat(member.consensus.member().leaderId()).isEqualTo(OTHER);
        assertThat(revocation.refusedWith()).isEqualTo(EtcdError.NOT_LEADER);
        assertThat(write.isOpen()).isTrue();
    }

    @Test
    void leaderOnlyProposalsAreProposedInTheLeadersTerm() {
        OneMember.Outcome revocation = member.propose(TERM);
        member.settle();
        assertThat(revocation.isOpen()).isTrue();
        assertThat(log.durableEntries().getLast().data().toArray()).isEqualTo(revocation.entry());
    }

    /**
     * In one turn, the member first learns of the new leader and then applies a membership change.
     */
    @Test
    void membershipChangeDoesNotMakeItLeaderOfTheNextTerm() {
        RaftLoop loop = member.consensus.raftLoop();
        List<RaftStatus> published = new ArrayList<>();
        loop.onStatus(published::add);
        arrive(MessageType.HEARTBEAT, TERM + 1);
        // A refused change has no effect, but the status is still published.
        member.consensus
                .memberChanges()
                .onRejected(
                        1,
                        ConfChange.of(ConfChangeType.ADD_NODE, OTHER),
                        RefusedException.of(EtcdError.TIMEOUT));
        member.settle();
        assertThat(published).isNotEmpty();
        assertThat(published).noneMatch(status -> status.isLeader() && status.term() > TERM);
        assertThat(loop.status().leaderId()).isEqualTo(OTHER);
    }
}
