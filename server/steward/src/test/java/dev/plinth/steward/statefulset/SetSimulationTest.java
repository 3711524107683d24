package dev.plinth.steward.statefulset;

import static dev.plinth.steward.statefulset.SimulatedSet.PODS_MAX;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Drives the rules through chosen and random histories. {@link SimulatedSet} checks each step. */
class SetSimulationTest {
    private static final int SEEDS = Integer.getInteger("plinth.statefulset.seeds", 40);

    private static SimulatedSet running(int replicas) {
        SimulatedSet set = new SimulatedSet(1, replicas);
        set.settle();
        set.steps.clear();
        return set;
    }

    @Test
    void firstStartFoundsOneClusterAndAddsThePodsOneByOne() {
        SimulatedSet set = new SimulatedSet(1, 3);
        set.settle();
        assertThat(set.steps).containsExactly("found", "add 1", "promote 1", "add 2", "promote 2");
    }

    @Test
    void firstStartWaitsForEveryPodAndForTheApiServer() {
        SimulatedSet set = new SimulatedSet(1, 3);
        set.cut(2, true);
        set.settle();
        assertThat(set.reasons).containsEntry(0, "no response from db-2");
        set.cut(2, false);
        set.setApiUp(false);
        set.settle();
        assertThat(set.reasons).containsEntry(0, "the API server does not respond");
        assertThat(set.steps).isEmpty();
    }

    @Test
    void emptyFirstPodFoundsNothingWhileItsPeersAreOutOfReach() {
        SimulatedSet set = running(3);
        set.loseVolume(0);
        set.cut(0, true);
        set.settle();
        assertThat(set.steps).isEmpty();
        set.cut(0, false);
        set.settle();
        assertThat(set.steps).containsExactly("remove 0", "add 0", "promote 0");
    }

    @Test
    void emptyOnlyPodFoundsNothingBesideVolumesWithoutPods() {
        SimulatedSet set = running(3);
        set.scale(0);
        set.settle();
        set.loseVolume(0);
        set.scale(1);
        set.settle();
        assertThat(set.steps).isEmpty();
        assertThat(set.reasons.get(0)).contains("ConfigMap db-cluster");
    }

    @Test
    void restartsChangeNoMember() {
        SimulatedSet set = running(3);
        for (int ordinal = 2; ordinal >= 0; ordinal--) {
            set.kill(ordinal);
            IntStream.range(0, 6).forEach(turn -> set.turn(turn % 3));
            set.settle();
        }
        IntStream.range(0, 3).forEach(set::kill);
        set.settle();
        set.scale(0);
        set.settle();
        set.scale(3);
        set.settle();
        assertThat(set.steps).isEmpty();
        assertThat(set.hasLeader()).isTrue();
    }

    @Test
    void leaderThatHasToLeaveHandsOverFirst() {
        SimulatedSet set = running(3);
        set.kill(0);
        set.turn(2);
        assertThat(set.leader()).isEqualTo(2);
        set.scale(1);
        set.settle();
        assertThat(set.steps).containsExactly("remove 1", "hand over", "remove 2");
    }

    @Test
    void votersStayWhileTheRemainingPodsAreDown() {
        SimulatedSet set = running(3);
        set.cut(0, true);
        set.scale(1);
        set.settle();
        assertThat(set.voters()).containsExactly(0, 1, 2);
        assertThat(set.reasons.get(set.leader()))
                .endsWith("too few voters would be up: db-0 is down");
    }

    @Test
    void podReturnsWithTheVolumeOfAMemberThatWasRemovedWhileItWasAway() {
        SimulatedSet set = running(4);
        set.kill(3);
        set.scale(3);
        set.settle();
        set.scale(4);
        set.settle();
        assertThat(set.steps).containsExactly("remove 3", "add 3", "promote 3");
    }

    @Test
    void twoLostVolumesOfFiveAreReplaced() {
        SimulatedSet set = running(5);
        set.loseVolume(0);
        set.loseVolume(3);
        set.settle();
        assertThat(set.steps).contains("remove 0", "remove 3").hasSize(6);
        assertThat(set.voters()).hasSize(5);
    }

    @Test
    void twoLostVolumesOfThreeWaitForAnOperator() {
        SimulatedSet set = running(3);
        set.loseVolume(0);
        set.loseVolume(1);
        set.settle();
        assertThat(set.steps).isEmpty();
        assertThat(set.reasons.get(2)).contains("these pods have some: db-2 up to index");
        set.askForRecovery(2);
        set.settle();
        assertThat(set.steps).startsWith("recover 2");
        assertThat(set.voters()).containsExactly(0, 1, 2);
    }

    @Test
    void recoveryIsRefusedWhileTheOthersAreOnlyOutOfReach() {
        SimulatedSet set = running(3);
        IntStream.range(0, 3).forEach(ordinal -> set.cut(ordinal, true));
        set.askForRecovery(2);
        set.settle();
        assertThat(set.steps).isEmpty();
    }

    @Test
    void setWithoutAnyDataStartsAnewOnlyWhenItsRecordIsCleared() {
        SimulatedSet set = running(3);
        IntStream.range(0, 3).forEach(set::loseVolume);
        set.settle();
        assertThat(set.steps).isEmpty();
        set.clearRecord();
        set.settle();
        assertThat(set.steps).startsWith("found");
    }

    @Test
    void randomFaultsLeaveOneClusterWithAVoterForEachPod() {
        Set<String> kinds = new HashSet<>();
        int healed = 0;
        for (int seed = 0; seed < SEEDS; seed++) {
            try {
                SimulatedSet set = afterFaults(seed);
                assertThat(set.steps).filteredOn("found"::equals).hasSizeLessThan(2);
                set.steps.forEach(step -> kinds.add(step.replaceAll(" [0-9]", "")));
                healed += heals(set) ? 1 : 0;
            } catch (AssertionError e) {
                throw new AssertionError("seed " + seed, e);
            }
        }
        assertThat(kinds)
                .containsExactlyInAnyOrder(
                        "found", "add", "promote", "remove", "hand over", "recover");
        assertThat(healed).isGreaterThan(SEEDS / 3);
    }

    private static SimulatedSet afterFaults(int seed) {
        Random random = new Random(seed * 7919L);
        SimulatedSet set = new SimulatedSet(seed, 1 + random.nextInt(PODS_MAX));
        for (int event = 0; event < 1200; event++) {
            int ordinal = random.nextInt(PODS_MAX);
            switch (random.nextInt(200)) {
                case 0 -> {
                    // If volumes were lost all the time, hardly any cluster would last.
                    if (set.voters().size() > 2 || random.nextInt(8) == 0) {
                        set.loseVolume(ordinal);
                    }
                }
                case 1, 2 -> set.scale(random.nextInt(8) == 0 ? 0 : 1 + random.nextInt(PODS_MAX));
                case 3, 4, 5, 6 -> set.kill(ordinal);
                case 7 ->
                        IntStream.range(0, random.nextInt(4) == 0 ? PODS_MAX : 0)
                                .forEach(set::kill);
                case 8, 9, 10, 11, 12, 13, 14, 15 -> set.cut(ordinal, random.nextInt(5) == 0);
                case 16, 17, 18 -> set.setApiUp(random.nextInt(5) > 0);
                case 19, 20 -> set.askForRecovery(ordinal);
                default -> {
                    if (random.nextInt(3) == 0) {
                        set.start(ordinal);
                    }
                    set.turn(ordinal);
                }
            }
        }
        return set;
    }

    /** Ends the faults. Returns false if too many volumes are lost for the set to heal itself. */
    private static boolean heals(SimulatedSet set) {
        set.setApiUp(true);
        IntStream.range(0, PODS_MAX).forEach(ordinal -> set.cut(ordinal, false));
        if (!set.canElect()) {
            return false;
        }
        for (int replicas : List.of(PODS_MAX, Math.max(1, set.replicas()))) {
            set.scale(replicas);
            set.settle();
            assertThat(set.voters()).isEqualTo(IntStream.range(0, replicas).boxed().toList());
            assertThat(set.hasLeader()).isTrue();
        }
        return true;
    }
}
