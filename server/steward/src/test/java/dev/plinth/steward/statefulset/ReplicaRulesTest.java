package dev.plinth.steward.statefulset;

import static dev.plinth.steward.statefulset.SimulatedSet.NAMES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Reports;
import dev.plinth.steward.survey.Survey;
import dev.plinth.steward.survey.Surveys;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Drives the leader's rules for replicas through chosen and random histories. */
class ReplicaRulesTest {
    private static final int SEEDS = Integer.getInteger("plinth.statefulset.seeds", 40);
    private static final int REPLICAS_MAX = 4;
    private static final long LEARNERS_MAX = REPLICAS_MAX + 1;

    private final List<ClusterMember> members =
            new ArrayList<>(List.of(SimulatedSet.pod(1, 0, false), SimulatedSet.pod(2, 1, false)));
    private final Set<Long> removed = new HashSet<>();
    private final SortedMap<Integer, Report> states = new TreeMap<>();

    /** The member on each pod's volume. */
    private final Map<Integer, Long> volumes = new HashMap<>();

    private long lastId = 2;
    private int wanted;

    ReplicaRulesTest() {
        states.put(1, running(2, LEARNERS_MAX));
    }

    private Report.Running running(long id, long learnersMax) {
        return new Report.Running(
                7,
                id,
                1,
                1,
                List.copyOf(members),
                Set.copyOf(removed),
                learnersMax,
                Set.of(),
                null);
    }

    private void turnOf(int pod) {
        Long id = volumes.get(pod);
        if (states.get(pod) instanceof Report.Waiting waiting) {
            PodNames names = new PodNames(NAMES.set(), pod, NAMES.scheme(), NAMES.domain());
            Reports voters =
                    new Reports(new TreeMap<>(Map.of(NAMES.url(0), running(1, LEARNERS_MAX))));
            StatefulSetState set =
                    new StatefulSetState(
                            names, new StatefulSetSize(2, 2), new ClusterRecord("7", ""), null);
            switch (new StartRules(waiting, "", set, voters).decide()) {
                case StartRules.Join _ -> {
                    volumes.put(pod, waiting.wantedId());
                    states.put(pod, running(waiting.wantedId(), LEARNERS_MAX));
                }
                case StartRules.ChooseAnotherId() ->
                        states.put(pod, new Report.Waiting(++lastId, false));
                case StartRules.Bootstrap _ ->
                        throw new AssertionError("a replica founds a cluster");
                case StartRules.Wait _ -> {}
            }
        } else if (id == null || removed.contains(id)) {
            states.put(pod, new Report.Waiting(++lastId, id != null));
        } else {
            states.put(pod, running(id, LEARNERS_MAX));
        }
    }

    private Step lead() {
        Report.Running own = running(1, LEARNERS_MAX);
        SortedMap<String, Report> reports = new TreeMap<>();
        states.forEach((pod, report) -> reports.put(NAMES.url(pod), report));
        Set<Long> all = members.stream().map(ClusterMember::id).collect(Collectors.toSet());
        StatefulSetSize size = new StatefulSetSize(2, 2);
        Survey survey = Surveys.of(own, all, all, new Reports(reports));
        Step step =
                new LeaderRules(new StatefulSetState(NAMES, size, null, wanted), size, survey)
                        .decide();
        switch (step) {
            case Step.AddLearner(long id, List<String> urls) -> {
                int pod = NAMES.replicaNumberOf(new ClusterMember(id, "", urls, List.of(), true));
                assertThat(replicas()).doesNotContain(pod);
                members.add(SimulatedSet.pod(id, pod, true));
            }
            case Step.Remove(ClusterMember member, _) -> {
                int pod = NAMES.replicaNumberOf(member);
                if (wantedPods().anyMatch(each -> each == pod)) {
                    assertThat(volumes.getOrDefault(pod, 0L))
                            .as("a replica is removed with its data")
                            .isNotEqualTo(member.id());
                }
                members.remove(member);
                removed.add(member.id());
            }
            default -> assertThat(step).isInstanceOf(Step.Wait.class);
        }
        return step;
    }

    private IntStream wantedPods() {
        return IntStream.range(0, wanted).map(PodNames::convertReplicaNumber);
    }

    private List<Integer> replicas() {
        return members.stream()
                .filter(ClusterMember::isLearner)
                .map(NAMES::replicaNumberOf)
                .toList();
    }

    private void settle() {
        for (int round = 0; round < 4 * REPLICAS_MAX; round++) {
            wantedPods().forEach(this::turnOf);
            lead();
        }
    }

    @Test
    void replicasFollowTheirPodsThroughRandomHistories() {
        for (int seed = 0; seed < SEEDS; seed++) {
            Random random = new Random(seed);
            // One history continues the last, so this keeps the set small.
            removed.retainAll(Set.copyOf(volumes.values()));
            for (int step = 0; step < 60; step++) {
                int number = random.nextInt(REPLICAS_MAX);
                int pod = PodNames.convertReplicaNumber(number);
                switch (random.nextInt(10)) {
                    case 0 -> wanted = random.nextInt(REPLICAS_MAX + 1);
                    case 1 -> states.remove(pod);
                    case 2 -> {
                        states.remove(pod);
                        volumes.remove(pod);
                    }
                    case 3, 4, 5 -> lead();
                    default -> turnOf(pod);
                }
            }
            settle();
            assertThat(replicas())
                    .as("seed %d", seed)
                    .containsExactlyInAnyOrderElementsOf(wantedPods().boxed().toList());
            assertThat(members)
                    .filteredOn(ClusterMember::isLearner)
                    .allMatch(member ->
                            Long.valueOf(member.id())
                                    .equals(volumes.get(NAMES.replicaNumberOf(member))));
        }
    }

    @Test
    void noReplicaJoinsWhileVotersMayDisagreeAboutTheLimit() {
        wanted = 1;
        turnOf(PodNames.convertReplicaNumber(0));
        states.put(1, running(2, 0));
        assertThat(lead().toString())
                .contains("cannot add db-replica-0: db-1 has another --max-learners");
        states.remove(1);
        assertThat(lead().toString()).contains("no response from db-1");
    }

    @Test
    void thePlaceOfOneLearnerStaysFree() {
        wanted = REPLICAS_MAX + 1;
        settle();
        assertThat(replicas()).hasSize(REPLICAS_MAX);
        assertThat(lead().toString()).contains("must leave room");
    }

    @Test
    void aPromotedReplicaIsLeftAlone() {
        members.add(SimulatedSet.pod(9, PodNames.convertReplicaNumber(0), false));
        assertThat(lead()).isEqualTo(Step.NOTHING_TO_DO);
    }

    @Test
    void aReplicaFindsTheVotersByItsName() throws Exception {
        PodNames names =
                PodNames.of("db-replica-2", List.of("http://db-replica-2.h:2380")).asReplica();
        assertThat(names.url(0)).isEqualTo("http://db-0.h:2380");
        assertThat(names.url(names.ownNumber())).isEqualTo("http://db-replica-2.h:2380");
        assertThatThrownBy(() -> PodNames.of("db-2", List.of("http://db-2.h:2380")).asReplica())
                .hasMessageContaining("db-replica-0");
    }
}
