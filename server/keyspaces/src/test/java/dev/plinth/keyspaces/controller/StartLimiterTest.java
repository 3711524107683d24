package dev.plinth.keyspaces.controller;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.controller.StartLimiter.Demand;
import dev.plinth.server.testing.TestClock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class StartLimiterTest {
    private long nowNanos;
    private boolean isUnderWay;
    private final List<Long> looked = new ArrayList<>();
    private final TaskQueue turns =
            new TaskQueue(Runnable::run, TestClock.ofNanos(() -> nowNanos), () -> {});
    private final StartLimiter starts = new StartLimiter(8, turns, looked::add);

    @BeforeEach
    void fill() {
        for (long id = 1; id <= 8; id++) {
            assertThat(starts.acquireOrQueue(id, Demand.NOBODY, () -> isUnderWay)).isTrue();
        }
        assertThat(starts.acquireOrQueue(101, Demand.NOBODY, () -> isUnderWay)).isFalse();
        assertThat(starts.acquireOrQueue(102, Demand.NOBODY, () -> isUnderWay)).isFalse();
    }

    @Test
    void eachReplicaThatServesLetsTheNextOneStart() {
        starts.release(7);
        starts.release(7);
        assertThat(looked).containsExactly(101L);
        assertThat(LongStream.of(7, 8, 101, 102, 103).filter(starts::isPending))
                .containsExactly(8L, 101L, 102L);
        assertThat(starts.acquireOrQueue(102, Demand.NOBODY, () -> isUnderWay)).isFalse();
        assertThat(starts.acquireOrQueue(101, Demand.NOBODY, () -> isUnderWay)).isTrue();
    }

    @Test
    void replicasThatSomebodyWaitsForPassTheOthersButAreLimitedToo() {
        for (long id = 201; id <= 208; id++) {
            assertThat(starts.acquireOrQueue(id, Demand.CLIENT, () -> isUnderWay)).isTrue();
        }
        assertThat(starts.acquireOrQueue(102, Demand.CLIENT, () -> isUnderWay)).isFalse();
        assertThat(starts.acquireOrQueue(301, Demand.PEER, () -> isUnderWay)).isTrue();

        starts.release(301);
        starts.release(201);
        assertThat(looked).containsExactly(102L);

        LongStream.rangeClosed(1, 208).forEach(starts::release);
        assertThat(looked).containsExactly(102L, 101L);
    }

    @Test
    void onlyAwaitedReplicasStartUntilThePortsAreOpen() {
        CompletableFuture<Void> open = new CompletableFuture<>();
        starts.admitOnlyDemandedUntil(open);
        starts.release(1);
        assertThat(starts.acquireOrQueue(201, Demand.CLIENT, () -> isUnderWay)).isTrue();
        starts.release(201);
        assertThat(looked).isEmpty();

        open.complete(null);
        var _ = turns.run();
        assertThat(looked).containsExactly(101L);
    }

    @Test
    void portsThatNeverOpenStopNoStart() {
        starts.admitOnlyDemandedUntil(new CompletableFuture<>());
        nowNanos = StartLimiter.SLOT_PERIODS_MAX * StartLimiter.SLOT_PERIOD_NANOS;
        var _ = turns.run();
        assertThat(looked).containsExactly(101L, 102L);
    }

    @Test
    void groupsWithoutAQuorumDoNotKeepTheOthersWaiting() {
        nowNanos = StartLimiter.SLOT_PERIOD_NANOS;
        var _ = turns.run();
        assertThat(looked).containsExactly(101L, 102L);
    }

    /** Otherwise a slow machine starts ever more at a time, and finishes none. */
    @Test
    void slowStartsKeepTheirPlacesButNotForEver() {
        isUnderWay = true;
        for (int i = 0; i < StartLimiter.SLOT_PERIODS_MAX; i++) {
            assertThat(looked).isEmpty();
            nowNanos += StartLimiter.SLOT_PERIOD_NANOS;
            var _ = turns.run();
        }
        assertThat(looked).containsExactlyInAnyOrder(101L, 102L);
    }

    @Test
    void slowStartThatLosesItsQuorumGivesUpItsPlace() {
        isUnderWay = true;
        nowNanos = StartLimiter.SLOT_PERIOD_NANOS;
        var _ = turns.run();
        isUnderWay = false;
        nowNanos += StartLimiter.SLOT_PERIOD_NANOS;
        var _ = turns.run();
        assertThat(looked).containsExactly(101L, 102L);
    }
}
