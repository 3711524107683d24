package dev.plinth.server.replication.proposals;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.replication.consensus.MessageReceiver;
import dev.plinth.server.testing.QuietLog;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ForwardedProposalsTest {
    private static final int ENTRY_BYTES = 100;

    private final List<Entry> appended = new ArrayList<>();
    private final ForwardedProposals queue;
    private boolean isLogBehind = true;

    ForwardedProposalsTest() throws RaftException {
        RawNode leader = ProposalQueueTest.leader();
        queue =
                new ForwardedProposals(
                        leader,
                        _ -> !isLogBehind,
                        message -> appended.addAll(message.entries()),
                        MemoryQuota.of(2 * ENTRY_BYTES),
                        MessageReceiver.PROPOSAL_WAIT_NANOS_MAX,
                        QuietLog.create());
    }

    private void forward(long nanos) {
        List<Entry> entries = List.of(Entry.proposal(new byte[ENTRY_BYTES]));
        queue.add(
                Message.of(MessageType.PROP).from(2).entries(entries).build(), ENTRY_BYTES, nanos);
    }

    @Test
    void proposalBeyondTheLimitIsCounted() {
        for (int i = 0; i < 3; i++) {
            forward(0);
        }
        assertThat(queue.step(0)).isZero();
        isLogBehind = false;
        assertThat(queue.step(0)).isEqualTo(2);
        assertThat(appended).hasSize(2);
        assertThat(queue.droppedEntries()).isEqualTo(1);
    }

    @Test
    void lateProposalIsCountedAndNeverEntersTheLog() {
        forward(0);
        forward(1);
        isLogBehind = false;
        assertThat(queue.step(MessageReceiver.PROPOSAL_WAIT_NANOS_MAX)).isEqualTo(2);
        assertThat(appended).hasSize(1);
        assertThat(queue.droppedEntries()).isEqualTo(1);
    }
}
