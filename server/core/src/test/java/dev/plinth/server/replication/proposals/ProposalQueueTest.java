package dev.plinth.server.replication.proposals;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.Peer;
import dev.plinth.raft.RaftConfig;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.Ready;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.replication.consensus.OneMember;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ProposalQueueTest {
    private static final int ENTRY_BYTES = 600;

    private final WaitRegistry waiters = new WaitRegistry();
    private final OneMember.ManualClock clock = new OneMember.ManualClock();
    private final ProposalQueue queue =
            new ProposalQueue(waiters, () -> false, clock, MemoryQuota.of(2 * ENTRY_BYTES));
    private long lastId;

    private boolean offer() {
        var proposal = new OneMember.Outcome(++lastId, 0, ENTRY_BYTES);
        waiters.register(proposal, clock.nanos, clock.nanos + OneMember.TIMEOUT_NANOS);
        return queue.offer(proposal);
    }

    private void fill() {
        assertThat(offer()).isTrue();
        assertThat(offer()).isTrue();
        assertThat(offer()).isFalse();
    }

    static RawNode leader() throws RaftException {
        MemoryStorage storage = new MemoryStorage();
        RawNode node = new RawNode(RaftConfig.of(1, storage, new Random(1)).build());
        node.bootstrap(List.of(new Peer(1, Bytes.EMPTY)));
        boolean hasCampaigned = false;
        while (node.hasReady() || !hasCampaigned) {
            if (!node.hasReady()) {
                node.campaign();
                hasCampaigned = true;
            }
            Ready ready = node.ready();
            storage.append(ready.entries());
            node.advance();
        }
        return node;
    }

    @Test
    void proposalsInTheLogMakeRoom() throws RaftException {
        RawNode leader = leader();
        fill();
        assertThat(queue.passToRaft(leader, Long.MAX_VALUE)).isEqualTo(2);
        fill();
    }

    @Test
    void timedOutProposalsMakeRoom() {
        fill();
        for (long id = 1; id <= lastId; id++) {
            waiters.fail(id, RefusedException.of(EtcdError.TIMEOUT));
        }
        queue.dropAbandoned();
        fill();
    }

    @ParameterizedTest
    @CsvSource({"100, 4096, 4096", "100, 4097, 4096", "1048576, 4, 4", "1048576, 5, 4"})
    void oneAppendHasALimitOfEntriesAndOfBytes(int entryBytes, int offered, int appended)
            throws RaftException {
        ProposalQueue large =
                new ProposalQueue(waiters, () -> false, clock, MemoryQuota.of(64 << 20));
        for (int id = 1; id <= offered; id++) {
            var proposal = new OneMember.Outcome(id, 0, entryBytes);
            waiters.register(proposal, clock.nanos, clock.nanos + OneMember.TIMEOUT_NANOS);
            assertThat(large.offer(proposal)).isTrue();
        }
        RawNode leader = leader();
        assertThat(large.passToRaft(leader, Long.MAX_VALUE)).isEqualTo(appended);
        assertThat(large.passToRaft(leader, Long.MAX_VALUE)).isEqualTo(offered - appended);
    }
}
