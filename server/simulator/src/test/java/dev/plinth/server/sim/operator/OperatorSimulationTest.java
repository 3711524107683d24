package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.PlantedBug.atStart;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.sim.MutantLoader;
import dev.plinth.server.sim.PlantedBug;
import dev.plinth.server.sim.ServerSimulationCampaign;
import dev.plinth.server.sim.campaign.Outcome;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.walio.peers.Sizes;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeTransform;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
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
                in(
                        "server.boot.engine.StorageOpener",
                        "open",
                        inPlaceOfCall(Membership.class, "correct", CodeBuilder::pop2))),
        /** The addition of a learner carries no limit, so each member goes by its own flag. */
        LEARNERS_BY_OWN_FLAG(
                "agreement|advice",
                in(
                        "server.replication.reconfiguration.ClusterOperations",
                        "add",
                        inPlaceOfCall(
                                MemberJson.class,
                                "writeLearnerAddition",
                                code ->
                                        code.pop2()
                                                .invokestatic(
                                                        type(MemberJson.class),
                                                        "write",
                                                        MethodTypeDesc.of(
                                                                ConstantDescs.CD_String,
                                                                type(ClusterMember.class)))))),
        /** A replica with a small quota raises the alarm that stops all writes. */
        REPLICA_RAISES_ALARM(
                "advice",
                in(
                        "server.state.apply.BackendQuota",
                        "enforceOnlyAsVoter",
                        atStart(CodeBuilder::return_)),
                in("server.state.apply.AlarmStore", "raisesNoSpace", returning(false))),
        /** Members do not compare their origins. */
        ORIGIN_IGNORED(
                "agreement", in("server.state.origin.Origin", "conflictsWith", returning(false))),
        /** A cluster that was restored from a backup gets the ID that its flags give. */
        CLUSTER_ID_FROM_FLAGS(
                "agreement|advice",
                in(
                        "tools.util.KeyspaceRestore",
                        "run",
                        inPlaceOfCall(Lineage.class, "next", CodeBuilder::pop))),
        /** A cluster applies its retention to the histories of other clusters. */
        OTHER_HISTORIES_EXPIRE("backup", in("server.backup.Expiry", "isDebris", returning(true))),
        /** A member starts on the directory of a restore that has failed. */
        MARKER_IGNORED(
                "failed step",
                in("server.state.storage.DataDir", "hasMemberBesideEmptyMarker", returning(true)));

        private final String check;

        @SuppressWarnings("ImmutableEnumChecker") // never changed
        private final List<PlantedBug.Change> changes;

        Bug(String check, PlantedBug.Change... changes) {
            this.check = check;
            this.changes = List.of(changes);
        }

        private static PlantedBug.Change in(String type, String method, CodeTransform code) {
            return new PlantedBug.Change("dev.plinth." + type, method, code);
        }

        private static CodeTransform returning(boolean result) {
            return atStart(code -> code.loadConstant(result ? 1 : 0).ireturn());
        }

        private static CodeTransform inPlaceOfCall(
                Class<?> owner, String method, Consumer<CodeBuilder> replacement) {
            return (code, element) -> {
                if (element instanceof InvokeInstruction call
                        && call.owner().asSymbol().equals(type(owner))
                        && call.name().equalsString(method)) {
                    replacement.accept(code);
                } else {
                    code.with(element);
                }
            };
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
        for (PlantedBug.Change change : bug.changes) {
            assertThat(new MutantLoader(bug.changes).takesEffect(change))
                    .as(change.method())
                    .isTrue();
        }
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
                new MutantLoader(bug.changes)
                        .loadClass(OperatorSimulation.class.getName())
                        .getMethod("firstViolation", long.class, int.class, String.class)
                        .invoke(null, 1L, BUG_SEEDS, bug.check);

        System.out.println(bug + ": " + violation);
        assertThat((String) violation).startsWith("seed ");
    }
}
