package dev.plinth.server.sim.steward;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.plinth.server.replication.hashes.SuspectSnapshotGuard;
import dev.plinth.server.replication.reconfiguration.CorruptionHandover;
import dev.plinth.server.sim.MutantLoader;
import dev.plinth.server.sim.PlantedBug;
import dev.plinth.server.sim.ServerSimulationCampaign;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.Steward;
import dev.plinth.steward.repair.Rejoin;
import dev.plinth.steward.repair.Repairs;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.survey.Survey;
import dev.plinth.walio.peers.Sizes;
import java.io.IOException;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeTransform;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs a few seeds in each build. {@code -Dplinth.steward.sim.seeds=N} runs more, and {@code
 * -Dplinth.steward.sim.seed=N} writes the trace of one to {@code target}; {@code
 * -Dplinth.steward.sim.machines=true} or {@code false} overrides whether it runs without a
 * StatefulSet.
 */
class StewardSimulationTest {
    private static final long FIRST = Long.getLong("plinth.steward.sim.first", 3);
    private static final int SEEDS =
            Integer.getInteger("plinth.steward.sim.seeds", Sizes.of(2, 200));

    /** Bugs in what is safe. */
    enum Bug {
        /** A damaged or stalled voter stands in for another one. */
        DAMAGED_COUNTS_AS_SOUND(
                Safety.class.getName(),
                "isSound",
                "quorum|removal|last copy",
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
        COUNTS_THE_REMOVED_MEMBER(
                Safety.class.getName(),
                "count",
                "quorum|removal|last copy",
                PlantedBug.atStart(code -> code.lconst_0().lstore(1))),

        /** A pod that does not respond has lost its data. Such pods do not even form a cluster. */
        SILENCE_COUNTS_AS_LOSS(
                Safety.class.getName(),
                "isLost",
                "liveness",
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
                                .ireturn())),
        /** What is committed proves a working disk, also in an idle cluster. */
        NO_PROBE(
                "dev.plinth.steward.WriteProbe",
                "requiredIndex",
                "quorum",
                PlantedBug.atStart(code ->
                        code.aload(0)
                                .invokevirtual(
                                        ClassDesc.of("dev.plinth.steward.WriteProbe"),
                                        "committedIndex",
                                        MethodTypeDesc.of(ConstantDescs.CD_long))
                                .lreturn())),
        /** Nobody asks what a member has stored, so its commit index counts. */
        COMMITTED_COUNTS_AS_STORED(
                Survey.class.getName(),
                "storedIndex",
                "quorum",
                PlantedBug.atStart(code ->
                        code.aload(0)
                                .invokevirtual(
                                        type(Survey.class),
                                        "committedIndex",
                                        MethodTypeDesc.of(ConstantDescs.CD_long))
                                .invokestatic(
                                        type(OptionalLong.class),
                                        "of",
                                        MethodTypeDesc.of(
                                                type(OptionalLong.class), ConstantDescs.CD_long))
                                .areturn())),
        /** A member that passes reads takes its own disk for working. */
        OWN_DISK_IS_IGNORED(
                Safety.class.getName(),
                "ownDiskProblem",
                "own disk",
                PlantedBug.atStart(code -> code.aconst_null().areturn())),
        /** The rules ignore the alarm CORRUPT. */
        SUSPECT_COUNTS_AS_SOUND(
                Safety.class.getName(), "isSuspect", "quorum|wrong keys", returns(false)),
        /** A leader sends its database whatever the alarm says. */
        SUSPECT_SENDS_SNAPSHOTS(
                SuspectSnapshotGuard.class.getName(),
                "check",
                "wrong keys",
                PlantedBug.atStart(CodeBuilder::return_)),
        /** A leader that the alarm names stays. */
        SUSPECT_LEADS(CorruptionHandover.class.getName(), "mustStepDown", "leader", returns(false)),
        /** The helper forgets a repair although its removal may still be committed. */
        LATE_REMOVAL_IS_FORGOTTEN(
                Repairs.class.getName(),
                "confirmRemovalOutcome",
                "liveness|stranded",
                returns(true)),
        /** A removed member exits if it is not added again in time. */
        REMOVED_MEMBER_GIVES_UP(Rejoin.class.getName(), "mayBeAdded", "stranded", returns(false)),
        /** The alarm NOSPACE of a dead learner stays. */
        DEAD_LEARNER_KEEPS_ITS_ALARM(
                "dev.plinth.steward.autopilot.AlarmLifting",
                "isIgnored",
                "liveness",
                returns(false)),
        /** The work that ends NOSPACE waits for a healthy cluster. */
        NOSPACE_WAITS_FOR_ALL_VOTERS(
                Safety.class.getName(), "lacksOnlySpace", "liveness", returns(false)),
        /** A repair waits, and the member's report does not say why. */
        WAITS_IN_SILENCE(
                Steward.class.getName(),
                "waitReasons",
                "silence",
                PlantedBug.atStart(code ->
                        code.invokestatic(
                                        ConstantDescs.CD_List,
                                        "of",
                                        MethodTypeDesc.of(ConstantDescs.CD_List),
                                        true)
                                .areturn()));

        @SuppressWarnings("ImmutableEnumChecker") // never changed
        private final PlantedBug.Change change;

        /** The checks that may find it, as a regular expression. */
        private final String checks;

        Bug(String className, String method, String checks, CodeTransform code) {
            this.change = new PlantedBug.Change(className, method, code);
            this.checks = checks;
        }

        private static CodeTransform returns(boolean value) {
            return PlantedBug.atStart(code -> code.loadConstant(value ? 1 : 0).ireturn());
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

    @Tag("slow")
    @Test
    void repairOnMachinesEndsAlthoughItsHelperFails() {
        int seeds = Math.ceilDiv(SEEDS, 2);
        List<String> wanted = List.of("helper fails", "repair", "healed");
        SortedMap<String, Integer> steps = run(false, FIRST, seeds);
        if (seeds >= 20) {
            // A run that cannot heal skips the lasting faults and the last checks.
            assertThat(steps.get("healed")).isGreaterThan(seeds * 2 / 3);
        }
        Set<String> seen = new HashSet<>(steps.keySet());
        // What a seed does changes with the members' code, so it may take a few more.
        for (int more = 0; more < 10 && !seen.containsAll(wanted); more++) {
            seen.addAll(run(false, FIRST + seeds + more, 1).keySet());
        }

        assertThat(seen).containsAll(wanted);
    }

    @Tag("slow")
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

    /**
     * Each bug runs in its own copy of all classes, which is slow to warm up. {@code
     * -Dplinth.steward.sim.bug=REGEX} chooses some.
     */
    @ParameterizedTest
    @EnumSource
    @EnabledIfSystemProperty(named = "plinth.server.sim.bugs", matches = ".*")
    void plantedBugIsFound(Bug bug) throws ReflectiveOperationException {
        assumeTrue(bug.name().matches(System.getProperty("plinth.steward.sim.bug", ".*")));
        Object violation =
                new MutantLoader(List.of(bug.change))
                        .loadClass(StewardSimulation.class.getName())
                        .getMethod("firstViolation", long.class, int.class)
                        .invoke(
                                null,
                                FIRST,
                                Integer.getInteger("plinth.server.sim.bug.seeds", 400));
        System.out.println(bug + ": " + violation);

        assertThat((String) violation).matches("seed \\d+: (" + bug.checks + "): .*");
    }

    @Test
    @EnabledIfSystemProperty(named = "plinth.steward.sim.seed", matches = "\\d+")
    void replay() throws IOException {
        long seed = Long.getLong("plinth.steward.sim.seed");
        String machines = System.getProperty("plinth.steward.sim.machines");
        List<String> trace = new ArrayList<>();
        try {
            trace.add(
                    new StewardSimulation(
                                    seed,
                                    machines == null
                                            ? StewardSimulation.isStatefulSet(seed)
                                            : !Boolean.parseBoolean(machines),
                                    trace::add)
                            .run()
                            .toString());
        } finally {
            Files.write(Path.of("target", "steward-simulation-" + seed + ".txt"), trace);
        }
    }
}
