package dev.plinth.server.sim.steward;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.sim.MutantLoader;
import dev.plinth.server.sim.PlantedBug;
import dev.plinth.server.sim.ServerSimulationCampaign;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.rules.Safety;
import dev.plinth.walio.peers.Sizes;
import java.io.IOException;
import java.lang.classfile.CodeTransform;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs a few seeds in each build. {@code -Dplinth.steward.sim.seeds=N} runs more, and {@code
 * -Dplinth.steward.sim.seed=N} writes the trace of one to {@code target}; add {@code
 * -Dplinth.steward.sim.machines=true} for a run without a StatefulSet.
 */
class StewardSimulationTest {
    private static final long FIRST = Long.getLong("plinth.steward.sim.first", 3);
    private static final int SEEDS =
            Integer.getInteger("plinth.steward.sim.seeds", Sizes.of(2, 200));

    /** Bugs in what is safe. */
    enum Bug {
        /** A damaged or stalled voter stands in for another one. */
        DAMAGED_COUNTS_AS_SOUND(
                "isSound",
                PlantedBug.atStart(code ->
                        code.aload(0)
                                .aload(1)
                                .invokevirtual(
                                        type(Safety.class),
                                        "isUp",
                                        MethodTypeDesc.of(
                                                ConstantDescs.CD_boolean,
                                                type(ClusterMember.class)))
                                .ireturn())),

        /** The member in question counts as one of those that remain. */
        COUNTS_THE_REMOVED_MEMBER("count", PlantedBug.atStart(code -> code.lconst_0().lstore(1))),

        /** A pod that does not respond has lost its data. */
        SILENCE_COUNTS_AS_LOSS(
                "isLost",
                PlantedBug.atStart(code ->
                        code.aload(0)
                                .aload(1)
                                .invokevirtual(
                                        type(Safety.class),
                                        "isUp",
                                        MethodTypeDesc.of(
                                                ConstantDescs.CD_boolean,
                                                type(ClusterMember.class)))
                                .iconst_1()
                                .ixor()
                                .ireturn()));

        @SuppressWarnings("ImmutableEnumChecker") // never changed
        private final PlantedBug.Change change;

        Bug(String method, CodeTransform code) {
            this.change = new PlantedBug.Change(Safety.class.getName(), method, code);
        }

        private static ClassDesc type(Class<?> type) {
            return ClassDesc.of(type.getName());
        }
    }

    @BeforeAll
    static void quiet() {
        ServerSimulationCampaign.quietLog();
    }

    @AfterAll
    static void loud() {
        ServerSimulationCampaign.usualLog();
    }

    private static SortedMap<String, Integer> run(boolean isStatefulSet, long first, int seeds) {
        SortedMap<String, Integer> steps = new TreeMap<>();
        List<String> violations = new ArrayList<>();
        for (long seed = first; seed < first + seeds; seed++) {
            try {
                StewardSimulation.Totals run =
                        new StewardSimulation(seed, isStatefulSet, null).run();
                run.steps().forEach((kind, count) -> steps.merge(kind, count, Integer::sum));
                System.out.println("seed " + seed + " " + run);
            } catch (Violation e) {
                violations.add("seed " + seed + ": " + e.getMessage());
                e.printStackTrace(System.out);
            }
        }
        System.out.println(steps);
        assertThat(violations).isEmpty();
        return steps;
    }

    @Test
    void repairOnMachinesEndsAlthoughItsHelperFails() {
        SortedMap<String, Integer> steps = run(false, FIRST, Math.ceilDiv(SEEDS, 2));
        assertThat(steps).containsKeys("helper fails", "repair", "healed");
    }

    @Test
    void noStepLosesTheQuorumOrTheLastCopy() {
        SortedMap<String, Integer> steps = run(true, FIRST, SEEDS);
        assertThat(steps).containsKeys("add", "promote", "remove");
        if (SEEDS >= 20) {
            assertThat(steps)
                    .containsKeys(
                            "restart", "repair", "promote self", "hand over", "defragment", "stop");
            assertThat(steps.get("healed")).isGreaterThan(SEEDS / 2);
        }
    }

    @Test
    @EnabledIfSystemProperty(named = Sizes.FULL, matches = ".*")
    void theSameSeedGivesTheSameRun() {
        assertThat(new StewardSimulation(FIRST, true, null).run())
                .isEqualTo(new StewardSimulation(FIRST, true, null).run());
    }

    @ParameterizedTest
    @EnumSource
    void bugChangesItsTarget(Bug bug) throws ClassNotFoundException {
        assertThat(new MutantLoader(List.of(bug.change)).takesEffect(bug.change)).isTrue();
    }

    /** Each bug runs in its own copy of all classes, which is slow to warm up. */
    @ParameterizedTest
    @EnumSource
    @EnabledIfSystemProperty(named = "plinth.server.sim.bugs", matches = ".*")
    void plantedBugIsFound(Bug bug) throws ReflectiveOperationException {
        Object violation =
                new MutantLoader(List.of(bug.change))
                        .loadClass(StewardSimulation.class.getName())
                        .getMethod("firstViolation", long.class, int.class)
                        .invoke(
                                null,
                                FIRST,
                                Integer.getInteger("plinth.server.sim.bug.seeds", 400));
        System.out.println(bug + ": " + violation);
        // Pods that take each other's silence for a loss do not even form a cluster.
        String checks = bug == Bug.SILENCE_COUNTS_AS_LOSS ? "liveness" : "quorum|removal|last copy";
        assertThat((String) violation).matches("seed \\d+: (" + checks + "): .*");
    }

    @Test
    @EnabledIfSystemProperty(named = "plinth.steward.sim.seed", matches = "\\d+")
    void replay() throws IOException {
        long seed = Long.getLong("plinth.steward.sim.seed");
        List<String> trace = new ArrayList<>();
        try {
            trace.add(
                    new StewardSimulation(
                                    seed,
                                    !Boolean.getBoolean("plinth.steward.sim.machines"),
                                    trace::add)
                            .run()
                            .toString());
        } finally {
            Files.write(Path.of("target", "steward-simulation-" + seed + ".txt"), trace);
        }
    }
}
