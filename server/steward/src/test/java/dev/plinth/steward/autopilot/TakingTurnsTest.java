package dev.plinth.steward.autopilot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.AlarmType;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Members act one at a time, and only in a healthy cluster. */
@Tag("slow")
class TakingTurnsTest {
    private final FakeCluster cluster = new FakeCluster(1, 0, 0, 0);

    @Test
    void membersThatWantToActTogetherAllGetTheirTurnAndNeverOverlap() {
        for (int seed = 0; seed < 40; seed++) {
            FakeCluster five = new FakeCluster(seed, 0, 0, 0, 0, 0);
            five.pass(10);
            five.members.forEach(member -> member.holds(900, 100));
            five.pass(90);
            assertThat(five.actions).as("seed %d", seed).hasSize(5).doesNotHaveDuplicates();
            assertThat(five.actorsMax).as("seed %d", seed).isEqualTo(1);
        }
    }

    @Test
    void learnerThatRespondsTakesTurnsWithTheVoters() {
        for (int seed = 0; seed < 20; seed++) {
            FakeCluster four = new FakeCluster(seed, 0, 0, 0);
            var _ = four.addLearner(/* wantsVote= */ false);
            four.pass(10);
            four.members.forEach(member -> member.holds(900, 100));
            four.pass(90);
            assertThat(four.actions).as("seed %d", seed).hasSize(4).doesNotHaveDuplicates();
            assertThat(four.actorsMax).as("seed %d", seed).isEqualTo(1);
        }
    }

    @Test
    void nothingHappensWhileAVoterIsDownOrHasJustComeBack() {
        cluster.member(3).isUp = false;
        cluster.member(1).holds(900, 100);
        cluster.pass(60);
        assertThat(cluster.member(1).log.has("member m3 does not respond")).isTrue();
        cluster.member(3).comeBack();
        cluster.pass(4);
        assertThat(cluster.actions).isEmpty();
        cluster.pass(10);
        assertThat(cluster.actions).containsExactly("m1 defragments");
    }

    /** Only one voter has applied the pause, as if the others had run an earlier release then. */
    @Test
    void nothingBeginsDuringAPauseAndAllIsDoneAfterIt() {
        for (int seed = 0; seed < 20; seed++) {
            FakeCluster three = new FakeCluster(seed, 0, 0, 9);
            three.pass(10);
            three.members.forEach(member -> member.holds(1000, 100));
            three.raise(AlarmType.NOSPACE, 1);
            three.pass(seed / 4);
            three.member(1 + seed % 3).isPaused = true;
            // A survey that is under way may have passed that member already.
            three.pass(1);
            List<String> before = List.copyOf(three.actions);
            three.pass(90);
            assertThat(three.actions).as("seed %d", seed).isEqualTo(before);
            assertThat(three.member(1).notes()).anyMatch(note -> note.contains("is paused"));
            three.member(1 + seed % 3).isPaused = false;
            three.pass(90);
            assertThat(three.alarms).as("seed %d", seed).isEmpty();
            assertThat(three.leaderId).as("seed %d", seed).isEqualTo(3);
        }
    }

    @Test
    void nothingHappensWhileAVoterCatchesUp() {
        cluster.member(2).appliedIndex = 10;
        cluster.member(1).holds(900, 100);
        cluster.pass(60);
        assertThat(cluster.actions).isEmpty();
        assertThat(cluster.member(1).log.has("member m2 is catching up")).isTrue();
    }

    @Test
    void nothingHappensUnderTheAlarmCorrupt() {
        cluster.raise(AlarmType.CORRUPT, 2);
        cluster.member(1).holds(900, 100);
        cluster.pass(60);
        assertThat(cluster.actions).isEmpty();
    }

    @Test
    void neitherAnEtcdLeaderNorAMissingLearnerHoldsAnybodyUp() {
        cluster.member(1).isEtcd = true;
        cluster.addLearner(false).isUp = false;
        cluster.member(2).holds(900, 100);
        cluster.pass(20);
        assertThat(cluster.actions).containsExactly("m2 defragments");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void onlyALearnerThatWantsToVoteIsPromoted(boolean wantsVote) {
        FakeMember learner = cluster.addLearner(wantsVote);
        cluster.pass(60);
        assertThat(learner.isLearner).isEqualTo(!wantsVote);
        assertThat(cluster.actions)
                .isEqualTo(wantsVote ? List.of("m4 promotes itself") : List.of());
    }

    @Test
    void leaderThatMustGoLearnsWhoIsFitWithoutATurnOfItsSteward() {
        FakeCluster five = new FakeCluster(1, 0, 0, 0, 0, 0);
        var _ = five.addLearner(false);
        five.member(2).steward.stop();
        five.member(3).isUp = false;
        five.member(4).isEtcd = true;
        var fit = five.member(1).steward.eligibleSuccessors();
        five.deliverAll();
        assertThat(fit).isCompletedWithValue(Set.of(4L, 5L));
    }
}
