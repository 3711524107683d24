package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.PlantedBug.atStart;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.plinth.server.sim.MutantLoader;
import dev.plinth.server.sim.PlantedBug;
import dev.plinth.server.sim.ServerSimulationCampaign;
import dev.plinth.server.sim.campaign.Outcome;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.walio.peers.Sizes;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeTransform;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Checks that the seeds exercise what they should, and that they find each fault whose fix is taken
 * out. {@code .ci/campaign} runs new seeds, and replays one.
 */
class OperatorSimulationTest {
    private static final int BUG_SEEDS = 1_000;

    /** Each takes out one fix, and names the check that must find that. */
    enum Bug {
        /** A member takes the voters from its database. */
        VOTERS_FROM_DATABASE(
                "agreement",
                "server.state.cluster.Membership",
                "correct",
                atStart(CodeBuilder::return_)),
        /** The addition of a learner carries no limit, so each member goes by its own flag. */
        LEARNERS_BY_OWN_FLAG(
                "agreement|advice",
                "server.state.cluster.MemberJson",
                "writeLearnerAddition",
                atStart(code ->
                        code.aload(0)
                                .invokestatic(
                                        ClassDesc.of(MemberJson.class.getName()),
                                        "write",
                                        MethodTypeDesc.of(
                                                ConstantDescs.CD_String,
                                                ClassDesc.of(ClusterMember.class.getName())))
                                .areturn())),
        /** A replica with a small quota raises the alarm that stops all writes. */
        REPLICA_RAISES_ALARM(
                "advice",
                "server.state.apply.BackendQuota",
                "enforceOnlyAsVoter",
                atStart(CodeBuilder::return_)),
        /** Members do not compare their origins. */
        ORIGIN_IGNORED(
                "agreement",
                "server.state.origin.Origin",
                "conflictsWith",
                atStart(code -> code.iconst_0().ireturn())),
        /** A cluster that was restored from a backup gets the ID that its flags give. */
        CLUSTER_ID_FROM_FLAGS(
                "agreement",
                "tools.util.SnapshotRestore$RestoredMainStore",
                "keepsEtcdId",
                atStart(code -> code.iconst_1().ireturn())),
        /** A cluster applies its retention to the histories of other clusters. */
        OTHER_HISTORIES_EXPIRE(
                "backup",
                "server.backup.Expiry",
                "isDebris",
                atStart(code -> code.iconst_1().ireturn())),
        /** A member starts on the directory of a restore that has failed. */
        MARKER_IGNORED(
                "failed step",
                "server.state.storage.DataDir",
                "hasMemberBesideEmptyMarker",
                atStart(code -> code.iconst_1().ireturn()));

        private final String check;

        @SuppressWarnings("ImmutableEnumChecker") // never changed
        private final PlantedBug.Change change;

        Bug(String check, String type, String method, CodeTransform code) {
            this.check = check;
            this.change = new PlantedBug.Change("dev.plinth." + type, method, code);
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

    @Test
    @EnabledIfSystemProperty(named = Sizes.FULL, matches = ".*")
    void seedsMakeEachSlip() {
        Set<String> seen = new TreeSet<>();
        for (long seed = 1; seed <= BUG_SEEDS; seed++) {
            Outcome outcome = OperatorSimulation.run(seed, null);
            seen.addAll(((OperatorSimulation.Totals) outcome.summary()).counts().keySet());
        }

        Stream<String> slips =
                Stream.of(
                                Disaster.Slip.values(),
                                SharedTarget.Slip.values(),
                                LostQuorum.Slip.values(),
                                Replacement.Slip.values(),
                                Replicas.Slip.values(),
                                FlagChange.Slip.values(),
                                MoveFromEtcd.Defect.values())
                        .flatMap(Stream::of)
                        .map(Procedure::nameOf);
        assertThat(seen)
                .containsAll(slips.toList())
                .contains(
                        "keyspace",
                        "snapshot",
                        "replacement",
                        "history chosen",
                        "restore repeated");
    }

    @ParameterizedTest
    @EnumSource
    void bugChangesItsTarget(Bug bug) throws ClassNotFoundException {
        assertThat(new MutantLoader(List.of(bug.change)).takesEffect(bug.change)).isTrue();
    }

    /**
     * Each bug runs in its own copy of all classes, which is slow to warm up. {@code
     * -Dplinth.operator.sim.bug=REGEX} chooses some.
     */
    @ParameterizedTest
    @EnumSource
    @EnabledIfSystemProperty(named = "plinth.server.sim.bugs", matches = ".*")
    void plantedBugIsFound(Bug bug) throws ReflectiveOperationException {
        assumeTrue(bug.name().matches(System.getProperty("plinth.operator.sim.bug", ".*")));
        Object violation =
                new MutantLoader(List.of(bug.change))
                        .loadClass(OperatorSimulation.class.getName())
                        .getMethod("firstViolation", long.class, int.class, String.class)
                        .invoke(null, 1L, BUG_SEEDS, bug.check);

        System.out.println(bug + ": " + violation);
        assertThat((String) violation).startsWith("seed ");
    }
}
