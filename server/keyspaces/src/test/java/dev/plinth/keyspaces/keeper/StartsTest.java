package dev.plinth.keyspaces.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class StartsTest implements Clock {
    private long nowNanos;
    private final List<Long> looked = new ArrayList<>();
    private final Turns turns = new Turns(Runnable::run, this, () -> {});
    private final Starts starts = new Starts(8, turns, looked::add);

    @Override
    public long monotonicNanos() {
        return nowNanos;
    }

    @Override
    public long wallMillis() {
        return 0;
    }

    @BeforeEach
    void fill() {
        for (long id = 1; id <= 8; id++) {
            assertThat(starts.admits(id)).isTrue();
        }
        assertThat(starts.admits(101)).isFalse();
        assertThat(starts.admits(102)).isFalse();
    }

    @Test
    void eachReplicaThatServesLetsTheNextOneStart() {
        starts.ended(7);
        starts.ended(7);
        assertThat(looked).containsExactly(101L);
        assertThat(starts.admits(102)).isFalse();
        assertThat(starts.admits(101)).isTrue();
    }

    @Test
    void groupsWithoutAQuorumDoNotKeepTheOthersWaiting() {
        nowNanos = Starts.PATIENCE_NANOS;
        var _ = turns.run();
        assertThat(looked).containsExactly(101L, 102L);
    }
}
