package dev.plinth.server.replication.proposals;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.raft.MemoryStorage;
import dev.plinth.raft.RaftConfig;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import java.util.HashSet;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class ForwardingWindowTest {
    private final Set<Long> waiting = new HashSet<>(Set.of(1L, 2L));
    private final ForwardingWindow window = new ForwardingWindow(waiting::contains, () -> 100);
    private final RawNode follower;

    ForwardingWindowTest() throws RaftException {
        follower = new RawNode(RaftConfig.of(1, new MemoryStorage(), new Random(1)).build());
        var _ = window.roomBytes(follower, 0);
        window.proposed(1, 60, 0);
        window.proposed(2, 40, 1);
    }

    @Test
    void resultsMakeRoom() {
        assertThat(window.roomBytes(follower, 1)).isZero();
        waiting.remove(1L);
        assertThat(window.roomBytes(follower, 1)).isEqualTo(60);
    }

    @Test
    void lostProposalsStopCountingBeforeTheyTimeOut() {
        assertThat(window.roomBytes(follower, 2_000_000_000L)).isEqualTo(60);
    }

    @Test
    void leaderHasNoWindow() throws RaftException {
        assertThat(window.roomBytes(ProposalQueueTest.leader(), 1)).isEqualTo(Long.MAX_VALUE);
    }
}
