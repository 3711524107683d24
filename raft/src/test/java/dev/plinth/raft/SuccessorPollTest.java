package dev.plinth.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Three voters. The first one leads with a slow disk, and hands over to the second. */
final class SuccessorPollTest {
    private static final int ELECTION_TICKS = 10;

    private final List<MemoryStorage> storages = new ArrayList<>();
    private final List<RawNode> nodes = new ArrayList<>();
    private final List<Message> held = new ArrayList<>();
    private RawNode leader;
    private RawNode successor;

    @BeforeEach
    void elect() throws RaftException {
        List<Peer> peers =
                List.of(
                        new Peer(1, Bytes.EMPTY),
                        new Peer(2, Bytes.EMPTY),
                        new Peer(3, Bytes.EMPTY));
        for (int id = 1; id <= peers.size(); id++) {
            storages.add(new MemoryStorage());
            nodes.add(
                    new RawNode(
                            RaftConfig.of(id, storages.getLast(), new Random(id))
                                    .electionTicks(ELECTION_TICKS)
                                    .asyncStorageWrites(true)
                                    .build()));
            nodes.getLast().bootstrap(peers);
        }
        leader = nodes.get(0);
        successor = nodes.get(1);
        leader.output().allowApplyingUnstored();
        leader.output().setDiskSlow(true);
        settle();
        leader.campaign();
        settle();
    }

    /** Delivers all messages, but holds back those of some types. */
    private void settle(MessageType... heldTypes) throws RaftException {
        while (nodes.stream().anyMatch(RawNode::hasReady)) {
            List<Message> sent = new ArrayList<>();
            for (int i = 0; i < nodes.size(); i++) {
                NodeOutput output = nodes.get(i).output();
                var _ = output.takeSoftState();
                Message append = output.takeAppend();
                var _ = output.takeCommit();
                List<Entry> committed = output.takeCommitted();
                output.takeMessages(sent);
                if (append != null) {
                    storages.get(i).append(append.entries());
                    output.stored(append, sent);
                }
                output.applied(committed);
            }
            for (Message message : sent) {
                if (List.of(heldTypes).contains(message.type())) {
                    held.add(message);
                } else {
                    deliver(message);
                }
            }
        }
    }

    private void deliver(Message message) throws RaftException {
        nodes.get((int) message.to() - 1).step(message);
    }

    private void release(MessageType type) throws RaftException {
        for (Message message : held) {
            if (message.type() == type) {
                deliver(message);
            }
        }
        held.removeIf(message -> message.type() == type);
    }

    private void tick(int ticks, MessageType... heldTypes) throws RaftException {
        for (int i = 0; i < ticks; i++) {
            nodes.forEach(RawNode::tick);
            settle(heldTypes);
        }
    }

    private static Role role(RawNode node) {
        return node.basicStatus().softState().role();
    }

    @Test
    void quickPollNeedsNoConfirmation() throws RaftException {
        leader.transferLeader(2);
        settle(MessageType.TRANSFER_LEADER);
        assertThat(role(successor)).isEqualTo(Role.LEADER);
    }

    @Test
    void leaderThatConfirmsALatePollWaitsForTheCampaign() throws RaftException {
        leader.transferLeader(2);
        settle(MessageType.PRE_VOTE_RESP);
        tick(ELECTION_TICKS - 1, MessageType.PRE_VOTE_RESP);
        release(MessageType.PRE_VOTE_RESP);
        settle(MessageType.TIMEOUT_NOW);
        tick(2, MessageType.VOTE);
        assertThat(leader.takesProposals()).isFalse();

        release(MessageType.TIMEOUT_NOW);
        settle();
        assertThat(role(successor)).isEqualTo(Role.LEADER);
    }

    @Test
    void pollThatOutlastsTheTransferDoesNotDeposeTheLeader() throws RaftException {
        long term = leader.term();
        leader.transferLeader(2);
        settle(MessageType.TIMEOUT_NOW);
        tick(2);
        release(MessageType.TIMEOUT_NOW);
        tick(ELECTION_TICKS - 2, MessageType.PRE_VOTE_RESP);
        leader.propose(List.of(Entry.proposal(new byte[1])));
        release(MessageType.PRE_VOTE_RESP);
        settle();

        assertThat(role(leader)).isEqualTo(Role.LEADER);
        assertThat(successor.term()).isEqualTo(term);
    }

    @Test
    void pollThatBeginsLateDoesNotDeposeTheLeader() throws RaftException {
        leader.propose(List.of(Entry.proposal(new byte[1])));
        leader.transferLeader(2);
        tick(ELECTION_TICKS - 1, MessageType.APP_RESP);
        release(MessageType.APP_RESP);
        settle(MessageType.PRE_VOTE_RESP);
        tick(1, MessageType.PRE_VOTE_RESP);
        leader.propose(List.of(Entry.proposal(new byte[1])));
        release(MessageType.PRE_VOTE_RESP);
        settle();

        assertThat(role(leader)).isEqualTo(Role.LEADER);
    }
}
