package dev.plinth.server.boot.formation;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.QuietLog;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class InitialTickAdvanceTest {
    @Test
    void firstElectionStartsTwoTicksAfterPeersConnect() {
        AtomicInteger connected = new AtomicInteger(1);
        List<Integer> skipped = new ArrayList<>();
        InitialTickAdvance election =
                new InitialTickAdvance(10, connected::get, skipped::add, QuietLog.create());
        assertThat(election.tryShortenTimeout()).isFalse();
        assertThat(skipped).isEmpty();
        connected.set(2);
        assertThat(election.tryShortenTimeout()).isTrue();
        assertThat(skipped).containsExactly(8);
    }
}
