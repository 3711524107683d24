package dev.plinth.keyspaces.membership;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class LeaderBalancerTest {
    private final ModelCluster world = new ModelCluster(1, 3);

    private void begin(long... founders) {
        for (long founder : founders) {
            world.found(founder);
        }
        world.pass(2);
    }

    @Test
    void busyKeyspacesSpreadFirstWithFewMovesAndThenNobodyIsAsked() {
        begin(LongStream.range(0, 12).map(_ -> 1).toArray());
        LongStream.of(10, 11, 12).forEach(id -> world.group(id).entriesPerSecond = 1000);
        world.pass(60);
        assertThat(world.leaderCounts()).containsExactly(4L, 4L, 4L);
        assertThat(LongStream.of(10, 11, 12).map(id -> world.group(id).leaderMember()))
                .containsExactlyInAnyOrder(1L, 2L, 3L);
        world.requests = 0;
        world.pass(3600);
        assertThat(world.transfers).isEqualTo(8);
        assertThat(world.requests).isZero();
    }

    @Test
    void membersThatGiveAtTheSameTimeDoNotOvershoot() {
        world.add(false);
        world.add(false);
        begin(1, 1, 2, 2, 3, 3);
        world.pass(3600);
        assertThat(world.leaderCounts()).containsExactlyInAnyOrder(2L, 1L, 1L, 1L, 1L);
        assertThat(world.transfers).isEqualTo(2);
    }

    @Test
    void stoppingMemberHandsOverAtOnceAndGetsItsShareBackWhenItHasSettled() {
        begin(1, 1, 2, 2, 3, 3);
        world.pass(60);
        var handedOver = world.member(3).agent().handOverAll();
        world.pass(0.05);
        assertThat(handedOver).isCompleted();
        assertThat(world.leaderCounts()).containsExactly(3L, 3L, 0L);
        world.pass(20);
        world.member(3).crash();
        world.member(3).start();
        world.pass(29);
        assertThat(world.leaderCounts()).containsExactly(3L, 3L, 0L);
        world.pass(15);
        assertThat(world.leaderCounts()).containsExactly(2L, 2L, 2L);
    }

    @Test
    void coldMemberGetsNothingUntilItIsWarm() {
        begin(1, 1, 1, 1, 1, 1);
        world.member(2).isCold = true;
        world.pass(100);
        assertThat(world.leaderCounts()).containsExactly(6L, 0L, 0L);
        world.member(2).isCold = false;
        world.pass(30);
        assertThat(world.leaderCounts()).containsExactly(2L, 2L, 2L);
    }

    @Test
    void memberWithAStalledDiskNeitherGivesNorGetsLeaderships() {
        begin(1, 1, 1, 1, 1, 1);
        world.member(1).isDiskStalled = true;
        world.pass(300);
        assertThat(world.leaderCounts()).containsExactly(6L, 0L, 0L);
        world.member(1).isDiskStalled = false;
        world.member(2).isDiskStalled = true;
        world.pass(300);
        assertThat(world.leaderCounts()).containsExactly(3L, 0L, 3L);
        var _ = world.member(1).agent().handOverAll();
        world.pass(1);
        assertThat(world.leaderCounts()).containsExactly(0L, 0L, 6L);
    }

    @Test
    void stoppingMemberHandsOverToAColdOneOnlyIfNoneIsWarm() {
        begin(1, 1, 1, 1);
        world.member(2).isCold = true;
        var _ = world.member(1).agent().handOverAll();
        world.pass(1);
        assertThat(world.leaderCounts()).containsExactly(0L, 0L, 4L);
        var _ = world.member(3).agent().handOverAll();
        world.pass(1);
        assertThat(world.leaderCounts()).containsExactly(0L, 4L, 0L);
    }

    @Test
    void nothingIsHandedToAMemberThatStopsToo() {
        begin(1, 1, 1, 2);
        var _ = world.member(2).agent().handOverAll();
        var _ = world.member(1).agent().handOverAll();
        world.pass(1);
        assertThat(world.leaderCounts()).containsExactly(0L, 0L, 4L);
    }

    @Test
    void operatorsMoveStaysForAGoodWhile() {
        begin(1, 2, 3);
        world.pass(60);
        world.group(2).lead(1);
        world.group(3).lead(1);
        world.pass(25 * 60);
        assertThat(world.group(2).leaderMember()).isEqualTo(1);
        assertThat(world.group(3).leaderMember()).isEqualTo(1);
        world.pass(10 * 60);
        assertThat(world.leaderCounts()).containsExactly(1L, 1L, 1L);
    }

    @Test
    void damagedMemberGivesAllAwayAndAReplicaThatIsBehindGetsNothing() {
        begin(1, 1, 1, 1);
        world.member(1).isDamaged = true;
        for (ModelGroup group : world.groups.values()) {
            group.hung.add(2L);
            group.lead(1);
        }
        world.pass(200);
        assertThat(world.leaderCounts()).containsExactly(0L, 0L, 4L);
    }

    @Test
    void levelDoesNotFlapAtItsThreshold() {
        assertThat(LeaderBalanceRules.level(9, 0)).isZero();
        assertThat(LeaderBalanceRules.level(9, 1)).isEqualTo(1);
        assertThat(LeaderBalanceRules.level(300, 1)).isEqualTo(1);
        assertThat(LeaderBalanceRules.level(300, 2)).isEqualTo(2);
        assertThat(LeaderBalanceRules.level(4, 2)).isZero();
    }
}
