package dev.plinth.steward.autopilot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** When members defragment, warn and lift NOSPACE. Sizes are MiB of a quota of 1,000. */
class SpaceMaintenanceTest {
    private final FakeCluster cluster = new FakeCluster(1, 0, 0, 0);
    private final FakeMember first = cluster.member(1);

    @Test
    void fileThatStaysSparseForTenMinutesIsDefragmented() {
        first.holds(500, 100);
        cluster.pass(595);
        assertThat(cluster.actions).isEmpty();
        cluster.pass(600);
        assertThat(cluster.actions).containsExactly("m1 defragments");
        assertThat(first.log.has("400.0 MiB of the file's 500.0 MiB are free")).isTrue();
    }

    @Test
    void spaceThatIsFilledAgainBetweenCompactionsIsLeftAlone() {
        for (int compaction = 0; compaction < 4; compaction++) {
            first.holds(500, 100);
            cluster.pass(270);
            first.holds(500, 480);
            cluster.pass(30);
        }
        assertThat(cluster.actions).isEmpty();
    }

    @Test
    void smallFileIsLeftAlone() {
        first.holds(60, 1);
        cluster.pass(700);
        assertThat(cluster.actions).isEmpty();
    }

    @Test
    void defragmentationThatFreesNothingIsRepeatedEverMoreRarely() {
        first.holds(900, 100);
        first.hasPinnedPages = true;
        cluster.pass(1200);
        assertThat(cluster.actions).hasSizeBetween(10, 14);
        assertThat(first.log.has("the last attempt failed or freed too little")).isTrue();
        first.hasPinnedPages = false;
        first.holds(900, 40);
        cluster.pass(8);
        assertThat(first.fileMib).as("after much was deleted").isEqualTo(44);
    }

    @Test
    void alarmIsLiftedOnlyWhenEveryMemberHasRoom() {
        cluster.members.forEach(member -> member.holds(1000, 790));
        cluster.member(3).hasPinnedPages = true;
        cluster.raise(AlarmType.NOSPACE, 1);
        cluster.raise(AlarmType.NOSPACE, 2);
        cluster.pass(60);
        assertThat(first.fileMib).isLessThan(900);
        assertThat(cluster.alarms).hasSize(2);
        cluster.member(3).hasPinnedPages = false;
        cluster.pass(120);
        assertThat(cluster.alarms).isEmpty();
        assertThat(cluster.actions).containsOnlyOnce("lift [1, 2]");
    }

    @Test
    void smallGainIsTakenIfItEndsTheAlarm() {
        first.holds(1000, 850);
        cluster.pass(60);
        assertThat(cluster.actions).doesNotContain("m1 defragments");
        cluster.raise(AlarmType.NOSPACE, 1);
        cluster.pass(60);
        assertThat(cluster.alarms).isEmpty();
    }

    @Test
    void halfEmptyPagesAreMergedAfterEachCompactionUntilTheAlarmEnds() {
        first.holds(1000, 990);
        cluster.raise(AlarmType.NOSPACE, 1);
        first.compactedRevision = 5;
        cluster.pass(600);
        assertThat(cluster.actions).containsOnlyOnce("m1 defragments");
        assertThat(first.notes().getFirst()).contains("lift-nospace", "must be below 95 %");
        assertThat(cluster.member(2).notes())
                .containsExactly("holds back lift-nospace: member m1 has no room yet");
        first.looseMib = 300;
        first.compactedRevision = 9;
        cluster.pass(30);
        assertThat(cluster.alarms).isEmpty();
        assertThat(first.notes()).noneMatch(note -> note.contains("holds back"));
    }

    @Test
    void tightFileGetsATrialAtMostOnceAnHour() {
        for (int compaction = 1; compaction <= 11; compaction++) {
            first.holds(820, 750);
            first.compactedRevision = compaction;
            cluster.pass(300);
        }
        assertThat(cluster.actions).containsExactly("m1 defragments");
    }

    @Test
    void alarmsOfAnEtcdOrOfNoMemberStayAndThatOfARemovedMemberGoes() {
        cluster.member(3).isEtcd = true;
        for (long id : new long[] {0, 3, 77}) {
            cluster.raise(AlarmType.NOSPACE, id);
        }
        cluster.pass(60);
        assertThat(cluster.alarms).extracting(AlarmMember::getMemberID).containsExactly(0L, 3L);
        assertThat(first.log.has("the alarm names no member")).isTrue();
        cluster.alarms.removeFirst();
        cluster.pass(5);
        assertThat(first.log.has("member m3 does not say how full it is")).isTrue();
    }

    @Test
    void alarmOfALearnerThatDoesNotRespondIsLifted() {
        FakeMember learner = cluster.addLearner(false);
        learner.isUp = false;
        cluster.raise(AlarmType.NOSPACE, learner.id);
        cluster.pass(60);
        assertThat(cluster.alarms).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void alarmEndsAlthoughAFullVoterIsDownOrHung(boolean isDown) {
        cluster.members.forEach(member -> member.holds(1000, 100));
        cluster.member(3).isUp = !isDown;
        cluster.member(3).isDiskHung = !isDown;
        cluster.member(3).hasPinnedPages = true;
        cluster.raise(AlarmType.NOSPACE, 1);
        cluster.raise(AlarmType.NOSPACE, 3);
        cluster.pass(60);
        assertThat(cluster.actions).contains("m1 defragments", "m2 defragments");
        assertThat(cluster.alarms).isEmpty();
    }

    @Test
    void fullLearnerDoesNotKeepTheAlarm() {
        FakeMember learner = cluster.addLearner(false);
        learner.holds(1000, 990);
        cluster.raise(AlarmType.NOSPACE, 1);
        cluster.raise(AlarmType.NOSPACE, learner.id);
        cluster.pass(60);
        assertThat(cluster.alarms).isEmpty();
    }

    @Test
    void alarmStaysBesideTheAlarmCorrupt() {
        cluster.raise(AlarmType.NOSPACE, 1);
        cluster.raise(AlarmType.CORRUPT, 2);
        cluster.pass(60);
        assertThat(cluster.actions).isEmpty();
    }

    @Test
    void maintenanceWaitsForAVoterWhoseDiskHangsAlthoughNobodyWrites() {
        cluster.member(2).isDiskHung = true;
        cluster.member(1).holds(900, 100);
        cluster.pass(60);
        assertThat(cluster.actions).isEmpty();
        assertThat(cluster.member(1).notes())
                .containsExactly(
                        "holds back defragment: member m2 is catching up, or cannot store entries");
    }

    @Test
    void warningComesOncePerLevelAlthoughTheSizeWavers() {
        for (long used : new long[] {790, 810, 790, 810, 850, 910, 890, 910}) {
            first.holds(used, used);
            cluster.pass(30);
        }
        assertThat(cluster.actions).containsExactly("m1 lists prefixes", "m1 lists prefixes");
        assertThat(first.log.has("81 % of the quota")).isTrue();
        assertThat(first.log.has("85 % of the quota")).isFalse();
        assertThat(first.log.has("91 % of the quota")).isTrue();
        assertThat(first.log.has("/hog/")).isTrue();
    }

    @Test
    void fullFileGetsAWarningWhateverItsContent() {
        first.holds(1000, 700);
        first.hasPinnedPages = true;
        cluster.raise(AlarmType.NOSPACE, 1);
        cluster.pass(30);
        assertThat(cluster.actions).containsOnlyOnce("m1 lists prefixes");
    }

    @Test
    void warningDoesNotWaitForAHealthyCluster() {
        cluster.member(2).isUp = false;
        first.holds(850, 850);
        cluster.pass(2);
        assertThat(first.log.has("the database is close to its quota")).isTrue();
    }
}
