package dev.plinth.steward.rules;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Reports;
import dev.plinth.steward.survey.Survey;
import dev.plinth.steward.survey.Surveys;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A pattern has a letter for each member, and the first one asks. A voter is Up, Down, Stopping,
 * Behind, Hung at its disk, an Etcd, X for damaged, Asking for a repair, or Waiting without its
 * data. Lower case is a learner, and r a replica.
 */
class SafetyTest {
    private static ClusterMember member(String pattern, int i) {
        return new ClusterMember(
                i + 1,
                "m" + i,
                List.of("url" + i),
                List.of(),
                Character.isLowerCase(pattern.charAt(i)));
    }

    private static Safety safety(String pattern) {
        List<ClusterMember> members =
                IntStream.range(0, pattern.length()).mapToObj(i -> member(pattern, i)).toList();
        SortedMap<String, Report> reports = new TreeMap<>();
        Set<Long> all = new HashSet<>();
        Set<Long> caughtUp = new HashSet<>();
        for (int i = 0; i < pattern.length(); i++) {
            char state = Character.toUpperCase(pattern.charAt(i));
            Set<Report.Flag> flags =
                    switch (state) {
                        case 'X' -> Set.of(Report.Flag.DAMAGED);
                        case 'S' -> Set.of(Report.Flag.STOPPING);
                        case 'R' -> Set.of(Report.Flag.REPLICA);
                        case 'H' -> Set.of(Report.Flag.DISK_STALLED);
                        default -> Set.of();
                    };
            reports.put(
                    "url" + i,
                    switch (state) {
                        case 'D' -> null;
                        case 'E' -> new Report.Foreign(false);
                        case 'A' -> new Report.Damaged(99);
                        case 'W' -> new Report.Waiting(99, false);
                        default ->
                                new Report.Running(
                                        7, i + 1, 1, 10, members, Set.of(), 1, flags, null);
                    });
            // A connection outlives its process.
            all.add(i + 1L);
            caughtUp.add(state == 'B' ? 0 : i + 1L);
        }
        return new Safety(
                Surveys.of(
                        (Report.Running) Objects.requireNonNull(reports.remove("url0")),
                        all,
                        caughtUp,
                        new Reports(reports)));
    }

    private static String objection(String pattern, Step step) {
        return Objects.requireNonNullElse(safety(pattern).objection(step), "");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    UUA   | ''
                    UEA   | ''
                    UUUXA | ''
                    UXA   | 1 of 3 voters are reached without the damaged member, 2 are needed: m1 is damaged
                    XUA   | 1 of 3 voters are reached without the damaged member, 2 are needed: m0 is damaged
                    UDA   | 1 of 3 voters are reached without the damaged member, 2 are needed: m1 is down
                    UA    | 1 of 2 voters are reached without the damaged member, 2 are needed
                    Xa    | 0 of 1 voters are reached without the damaged member, 1 are needed: m0 is damaged
                    UUrA  | there is no room for another learner; raise --max-learners on all members
                    UUa   | ''
                    UU    | ''
                    UUD   | ''
                    UDU   | m1 is down
                    UXU   | m1 is damaged
                    USU   | m1 is stopping
                    UBU   | m1 is catching up, or cannot store entries
                    UUDD  | m2 is down
                    UXW   | ''
                    UDW   | m1 is down
                    """)
    void lastMemberIsOnlyRemovedIfTheOthersCanStandIn(String pattern, String expected) {
        assertThat(objection(pattern, new Step.Remove(member(pattern, pattern.length() - 1), "")))
                .isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"XUU, true", "XUX, false", "XUD, false", "XU, false", "X, false", "XXUUU, true"})
    void damagedMemberOnlyRestartsBesideASoundMajority(String pattern, boolean isAllowed) {
        assertThat(safety(pattern).allows(new Step.Restart())).isEqualTo(isAllowed);
    }

    @ParameterizedTest
    @CsvSource({
        "UUU, ''",
        "UUD, m2 is down",
        "UUW, m2 is down",
        "UBU, 'm1 is catching up, or cannot store entries'",
        "USU, m1 is stopping",
        "UXU, m1 is damaged",
        "UUDu, m2 is down",
        "UUUUD, ''",
        "UUUDD, 'm3 is down, m4 is down'",
        "UDD, ''",
        "U, ''",
        "UU, ''",
        "uUUD, ''"
    })
    void memberWaitsBeforeItStopsOnlyIfThatKeepsAQuorum(String pattern, String expected) {
        assertThat(safety(pattern).isWorthDelayingStop() ? objection(pattern, new Step.Stop()) : "")
                .isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({
        "Uu, ''",
        "Ur, m1 is a replica",
        "Ub, 'm1 is catching up, or cannot store entries'",
        "Ux, m1 is damaged",
        "Ud, m1 is down"
    })
    void onlyASoundLearnerThatIsNoReplicaIsPromoted(String pattern, String expected) {
        assertThat(objection(pattern, new Step.Promote(member(pattern, 1)))).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"UWW, true", "UW, true", "UUW, false", "UDD, false", "UAA, false", "UWD, false"})
    void quorumIsOnlyLostWithVolumesThatAreKnownToBeGone(String pattern, boolean isLost) {
        Safety safety = safety(pattern);
        assertThat(safety.hasLostQuorum(safety.survey().here().ownReport())).isEqualTo(isLost);
    }

    /** The survey of a follower, which only knows what the reports say. */
    private static Safety atFollower(
            String pattern, Map<Long, Long> storedAtLeader, long... suspects) {
        Survey survey = safety(pattern).survey();
        LocalState here = survey.here();
        Report.Running own = here.ownReport();
        Map<String, Report> reports = new TreeMap<>(survey.reports().byUrl());
        reports.computeIfPresent(
                "url1",
                (_, it) ->
                        it instanceof Report.Running leader
                                ? leader.withStoredIndexesAndWaitReasons(storedAtLeader, List.of())
                                : it);
        LocalState follower =
                new LocalState(
                        new Report.Running(
                                7,
                                1,
                                2,
                                own.commitIndex(),
                                own.members(),
                                Set.of(),
                                1,
                                own.flags(),
                                null),
                        own.commitIndex(),
                        here.connectedNanos(),
                        Map.of(1L, own.commitIndex()),
                        LongStream.of(suspects)
                                .mapToObj(id ->
                                        AlarmMember.newBuilder()
                                                .setAlarm(AlarmType.CORRUPT)
                                                .setMemberID(id)
                                                .build())
                                .toList(),
                        here.space(),
                        0,
                        false,
                        0,
                        0);
        return new Safety(new Survey(follower, true, own.commitIndex(), new Reports(reports)));
    }

    @Test
    void etcdOnlyStandsInIfTheLeaderTellsThatItStores() {
        Step stop = new Step.Stop();
        assertThat(atFollower("UUE", Map.of(2L, 10L, 3L, 10L)).objection(stop)).isNull();
        assertThat(atFollower("UUE", Map.of(2L, 10L, 3L, 9L)).objection(stop))
                .startsWith("m2 is catching up");
        assertThat(atFollower("XEE", Map.of()).objection(new Step.Restart()))
                .endsWith(
                        "only a leader that runs Plinth 0.5.0 or later can tell whether m2 stores entries");
    }

    /** The last pod of a rollback to release 0.4.0 is in this situation. */
    @Test
    void voterWhoseDiskNobodyKnowsHoldsUpNoPodAndNoMaintenance() {
        assertThat(atFollower("UEE", Map.of()).objection(new Step.Stop())).isNull();
        assertThat(atFollower("UEE", Map.of()).healthProblem(0)).isNull();
    }

    @Test
    void suspectKeepsARepairWaitingButNoPod() {
        Map<Long, Long> all = Map.of(2L, 10L, 3L, 10L, 4L, 10L, 5L, 10L);
        Step restart = new Step.Restart();
        assertThat(atFollower("XUU", all, 3).objection(restart))
                .endsWith("m2 may have wrong keys (alarm CORRUPT)");
        assertThat(atFollower("XUUUU", all, 2).objection(restart))
                .startsWith("the leader m1 may have wrong keys");
        assertThat(atFollower("XUUUU", all, 0).allows(restart)).isFalse();
        assertThat(atFollower("XUUUU", all, 3).allows(restart)).isTrue();
        assertThat(atFollower("XUU", all, 1).allows(restart)).isTrue();
        assertThat(atFollower("UUU", all, 0).allows(new Step.Stop())).isTrue();
    }

    @Test
    void stalledMemberLearnsFromALaterReportThatTheAlarmIsDisarmed() {
        Survey stalled = atFollower("XUU", Map.of(2L, 11L, 3L, 11L), 3).survey();
        for (long index : List.of(10L, 11L)) {
            Map<String, Report> reports = new TreeMap<>(stalled.reports().byUrl());
            List<ClusterMember> members = stalled.here().members();
            Set<Report.Flag> flags = Set.of(Report.Flag.SUSPECTS_NOBODY);
            reports.put(
                    "url2", new Report.Running(7, 3, 2, index, members, Set.of(), 1, flags, null));
            Safety safety = new Safety(new Survey(stalled.here(), true, 10, new Reports(reports)));
            assertThat(safety.allows(new Step.Restart())).isEqualTo(index == 11);
        }
    }

    /** It passes linearizable reads, so the quorum does not hold it back. */
    @ParameterizedTest
    @CsvSource({"HUU", "BUU", "hUU"})
    void memberWithoutItsDiskOnlyStopsOrHandsOver(String pattern) {
        for (Step step :
                List.of(
                        new Step.Defragment(true),
                        new Step.ListPrefixes(),
                        new Step.AddLearner(9, List.of("url9")))) {
            assertThat(safety(pattern).allows(step)).as("%s", step).isFalse();
            assertThat(objection("UUU", step)).isEmpty();
        }
        assertThat(safety(pattern).healthProblem(0)).isEqualTo(Safety.OWN_DISK_BEHIND);
        assertThat(objection(pattern, new Step.Stop())).isEmpty();
        assertThat(objection(pattern, new Step.HandOver(member(pattern, 1)))).isEmpty();
    }

    @Test
    void memberWithAStalledDiskNeitherLeadsNorStandsIn() {
        String reason = "m1 is catching up, or cannot store entries";
        assertThat(objection("UHU", new Step.HandOver(member("UHU", 1)))).isEqualTo(reason);
        assertThat(objection("UHU", new Step.Stop())).isEqualTo(reason);
        assertThat(objection("UHUUU", new Step.Stop())).isEmpty();
    }

    @Test
    void learnerWaitsForItsOwnDiskToStoreTheProbe() {
        assertThat(safety("bUU").awaitsMembers(new Step.Defragment(false))).isTrue();
        assertThat(safety("bUU").awaitsMembers(new Step.Stop())).isFalse();
    }

    @Test
    void nothingChangesWithoutAConfirmedQuorum() {
        Survey survey = safety("UUU").survey();
        Safety unconfirmed = new Safety(new Survey(survey.here(), false, 0, survey.reports()));
        assertThat(unconfirmed.objection(new Step.Remove(member("UUU", 2), "")))
                .isEqualTo(Safety.NO_QUORUM);
    }
}
