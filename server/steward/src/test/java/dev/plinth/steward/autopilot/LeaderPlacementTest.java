package dev.plinth.steward.autopilot;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Where the leadership goes, and that it stays there. */
class LeaderPlacementTest {
    @Test
    void leadershipGoesStraightToTheHighestPriorityAfterAMinuteAndStays() {
        FakeCluster cluster = new FakeCluster(1, 0, 5, 9);
        cluster.pass(59);
        assertThat(cluster.actions).isEmpty();
        cluster.pass(600);
        assertThat(cluster.actions).containsExactly("m1 hands over to m3");
    }

    @Test
    void equalMembersLeaveItWhereItIs() {
        FakeCluster cluster = new FakeCluster(1, 7, 7, 7);
        cluster.member(1).syncMillis = 15;
        cluster.pass(600);
        assertThat(cluster.actions).isEmpty();
    }

    @Test
    void slowDiskLosesItDespiteItsPriorityAndGetsItBackWhenItIsFast() {
        FakeCluster cluster = new FakeCluster(1, 9, 0, 5);
        cluster.member(1).syncMillis = 40;
        cluster.pass(600);
        assertThat(cluster.actions).containsExactly("m1 hands over to m3");
        assertThat(cluster.member(1).log.has("40.0 ms here, and 1.0 ms at m3")).isTrue();
        // Fast enough to have kept it, but not to get it back.
        cluster.member(1).syncMillis = 15;
        cluster.pass(600);
        assertThat(cluster.leaderId).isEqualTo(3);
        assertThat(cluster.member(3).notes())
                .containsExactly(
                        "holds back move-leader: member m1 would be the better leader, but its disk is slow");
        cluster.member(1).syncMillis = 2;
        cluster.pass(60);
        assertThat(cluster.leaderId).isEqualTo(1);
    }

    @Test
    void stallOfSomeSecondsOrDisksThatAreAllSlowMoveNothing() {
        FakeCluster cluster = new FakeCluster(1, 0, 0, 0);
        cluster.pass(100);
        cluster.member(1).syncMillis = 900;
        cluster.pass(20);
        cluster.member(1).syncMillis = 1;
        cluster.pass(100);
        cluster.members.forEach(member -> member.syncMillis = member.id == 1 ? 60 : 30);
        cluster.pass(200);
        assertThat(cluster.actions).isEmpty();
    }

    @Test
    void preferredMemberThatKeepsLosingItWaitsTwiceAsLongEachTime() {
        FakeCluster cluster = new FakeCluster(1, 0, 0, 9);
        for (int second = 0; second < 2400; second += 5) {
            cluster.pass(5);
            if (cluster.leaderId == 3) {
                cluster.pass(5);
                cluster.leaderId = 1L + cluster.actions.size() % 2;
            }
        }
        // After 1 minute, and then after 2, 4, 8 and 16 more.
        assertThat(cluster.actions).hasSize(5);
        assertThat(cluster.members).anyMatch(each -> each.log.has("less than 16m0s ago"));
    }

    @Test
    void memberThatHasJustComeBackMustStayForAMinuteFirst() {
        FakeCluster cluster = new FakeCluster(1, 0, 0, 9);
        for (int restart = 0; restart < 10; restart++) {
            cluster.member(3).comeBack();
            cluster.pass(50);
        }
        assertThat(cluster.member(1).log.has("has not been connected for 1m0s")).isTrue();
        assertThat(cluster.actions).isEmpty();
    }

    @Test
    void preferredMemberGetsItOnceItIsWarm() {
        FakeCluster cluster = new FakeCluster(1, 0, 0, 9);
        cluster.member(3).isCold = true;
        cluster.pass(200);
        assertThat(cluster.member(1).log.has("is still warming up")).isTrue();
        assertThat(cluster.actions).isEmpty();
        cluster.member(3).isCold = false;
        cluster.pass(20);
        assertThat(cluster.leaderId).isEqualTo(3);
    }

    @Test
    void failedHandoverIsNotRepeatedForTenMinutes() {
        FakeCluster cluster = new FakeCluster(1, 0, 0, 9);
        cluster.failsTransfers = true;
        cluster.pass(650);
        assertThat(cluster.actions).hasSize(1);
        assertThat(cluster.member(1).log.has("no takeover")).isTrue();
    }

    @Test
    void neitherAnEtcdNorALearnerGetsIt() {
        FakeCluster cluster = new FakeCluster(1, 0, 9, 9);
        cluster.member(1).syncMillis = 100;
        cluster.member(2).isEtcd = true;
        cluster.member(3).isLearner = true;
        cluster.pass(300);
        assertThat(cluster.actions).isEmpty();
    }
}
