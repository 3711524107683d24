package dev.plinth.raft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.quorum.IdSet;
import dev.plinth.raft.quorum.JointConfig;
import org.junit.jupiter.api.Test;

class PendingReadsTest {
    private static final JointConfig VOTERS = new JointConfig(IdSet.of(1, 2, 3), IdSet.EMPTY);

    private final PendingReads reads = new PendingReads();

    /** A read arrives at the leader, which is member 1. */
    private void read() {
        reads.add(5, 0, Message.of(MessageType.READ_INDEX).build());
        reads.recordAck(1, reads.lastReadNumber());
    }

    @Test
    void readIsConfirmedByAQuorum() {
        read();
        assertThat(reads.takeConfirmed(VOTERS)).isEmpty();
        reads.recordAck(3, PendingReads.readNumberIn(reads.heartbeatContext()));
        assertThat(reads.takeConfirmed(VOTERS)).hasSize(1);
    }

    @Test
    void numberThatWasNeverSentDoesNotConfirmLaterReads() {
        read();
        reads.recordAck(2, 1L << 62);
        assertThat(reads.takeConfirmed(VOTERS)).hasSize(1);
        read();
        assertThat(reads.takeConfirmed(VOTERS)).isEmpty();
    }
}
