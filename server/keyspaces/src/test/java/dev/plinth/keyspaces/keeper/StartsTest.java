package dev.plinth.keyspaces.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.TestClock;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class StartsTest {
    private long nowNanos;
    private boolean isUnderWay;
    private final List<Long> looked = new ArrayList<>();
    private final Turns turns =
            new Turns(Runnable::run, TestClock.ofNanos(() -> nowNanos), () -> {});
    private final Starts starts = new Starts(8, turns, looked::add);

    @BeforeEach
    void fill() {
        for (long id = 1; id <= 8; id++) {
            assertThat(starts.admits(id, () -> isUnderWay)).isTrue();
        }
        assertThat(starts.admits(101, () -> isUnderWay)).isFalse();
        assertThat(starts.admits(102, () -> isUnderWay)).isFalse();
    }

    @Test
    void eachReplicaThatServesLetsTheNextOneStart() {
        starts.ended(7);
        starts.ended(7);
        assertThat(looked).containsExactly(101L);
        assertThat(starts.admits(102, () -> isUnderWay)).isFalse();
        assertThat(starts.admits(101, () -> isUnderWay)).isTrue();
    }

    @Test
    void groupsWithoutAQuorumDoNotKeepTheOthersWaiting() {
        nowNanos = Starts.PATIENCE_NANOS;
        var _ = turns.run();
        assertThat(looked).containsExactly(101L, 102L);
    }

    /** Otherwise a slow machine starts ever more at a time, and finishes none. */
    @Test
    void slowStartsKeepTheirPlacesButNotForEver() {
        isUnderWay = true;
        for (int i = 0; i < Starts.PATIENCES_MAX; i++) {
            assertThat(looked).isEmpty();
            nowNanos += Starts.PATIENCE_NANOS;
            var _ = turns.run();
        }
        assertThat(looked).containsExactlyInAnyOrder(101L, 102L);
    }

    @Test
    void slowStartThatLosesItsQuorumGivesUpItsPlace() {
        isUnderWay = true;
        nowNanos = Starts.PATIENCE_NANOS;
        var _ = turns.run();
        isUnderWay = false;
        nowNanos += Starts.PATIENCE_NANOS;
        var _ = turns.run();
        assertThat(looked).containsExactly(101L, 102L);
    }
}
