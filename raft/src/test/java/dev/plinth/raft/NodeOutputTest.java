package dev.plinth.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The first of two voters. The simulator checks the rules; this checks what it cannot see. */
final class NodeOutputTest {
    private final MemoryStorage storage = new MemoryStorage();
    private final RawNode node =
            new RawNode(RaftConfig.of(1, storage, new Random(1)).asyncStorageWrites(true).build());
    private final List<Message> sent = new ArrayList<>();

    @BeforeEach
    void found() throws RaftException {
        node.bootstrap(List.of(new Peer(1, Bytes.EMPTY), new Peer(2, Bytes.EMPTY)));
        settle();
    }

    private void settle() {
        NodeOutput output = node.output();
        while (node.hasReady()) {
            var _ = output.takeSoftState();
            Message append = output.takeAppend();
            var _ = output.takeCommit();
            List<Entry> committed = output.takeCommitted();
            output.takeMessages(sent);
            if (append != null) {
                storage.append(append.entries());
                output.stored(append, sent);
            }
            output.applied(committed);
        }
    }

    private void receive(MessageType type, long index) throws RaftException {
        node.step(Message.of(type).from(2).to(1).term(node.term()).index(index).build());
    }

    @Test
    void leaderSendsStoresAndAppliesTheProposedObjectInOneList() throws RaftException {
        node.campaign();
        settle();
        receive(MessageType.VOTE_RESP, 0);
        settle();
        receive(MessageType.APP_RESP, node.lastIndex());
        settle();
        NodeOutput output = node.output();

        Entry entry = node.proposal(new byte[3], 0, 3, 0);
        node.propose(List.of(entry));
        Message append = java.util.Objects.requireNonNull(output.takeAppend());
        output.takeMessages(sent);
        assertThat(append.entries().getFirst()).isSameAs(entry);
        assertThat(sent.getLast().entries()).isSameAs(append.entries());

        receive(MessageType.APP_RESP, entry.index());
        assertThat(node.committedIndex()).as("before its own write").isLessThan(entry.index());
        storage.append(append.entries());
        output.stored(append, sent);
        assertThat(output.takeAppend()).isNull();
        assertThat(output.takeCommit()).isEqualTo(new HardState(node.term(), 1, entry.index()));
        assertThat(output.takeCommitted()).isSameAs(append.entries());
    }

    @Test
    void followerDoesNotKeepTheListOfAProposal() throws RaftException {
        receive(MessageType.HEARTBEAT, 0);
        List<Entry> reused = new ArrayList<>(List.of(Entry.proposal(new byte[3])));
        node.propose(reused);
        reused.clear();
        settle();
        assertThat(sent.getLast().type()).isEqualTo(MessageType.PROP);
        assertThat(sent.getLast().entries()).hasSize(1);
    }

    @Test
    void readyIsRefusedOnceItIsReplaced() {
        assertThatIllegalStateException().isThrownBy(node::ready);
    }
}
