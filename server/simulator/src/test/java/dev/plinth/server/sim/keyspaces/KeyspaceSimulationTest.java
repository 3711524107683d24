package dev.plinth.server.sim.keyspaces;

import static dev.plinth.server.sim.PlantedBug.atStart;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.server.sim.MutantLoader;
import dev.plinth.server.sim.PlantedBug;
import dev.plinth.server.sim.ServerSimulationCampaign;
import dev.plinth.server.sim.Violation;
import dev.plinth.walio.peers.Sizes;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeTransform;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Checks that a few fixed seeds exercise what they should. {@code -Dplinth.keyspace.sim.seeds=N}
 * runs more. {@code .ci/campaign} runs new seeds, and replays one.
 */
class KeyspaceSimulationTest {
    private static final long FIRST = Long.getLong("plinth.keyspace.sim.first", 1);
    private static final int SEEDS =
            Integer.getInteger("plinth.keyspace.sim.seeds", Sizes.of(2, 100));

    /**
     * Each names the check that must find it, and the seed at which that was last seen. A change of
     * the code can give a seed another course, so the search goes on from there.
     */
    enum Bug {
        /** A replica that has lost its files gets new ones under the same ID. */
        REPLICA_ID_USED_AGAIN(
                "identity",
                6,
                "keyspaces.catalog.ReplicaIds",
                "next",
                atStart(code -> code.lload(0).lreturn())),

        /** A deleted keyspace does not keep its files. */
        FILES_NOT_KEPT(
                "files",
                1,
                "keyspaces.controller.ControllerContext",
                "keepUntilMillis",
                atStart(code -> code.lconst_0().lstore(1))),

        /** A group keeps the replica that a newer one has replaced. */
        REPLACED_REPLICA_STAYS(
                "liveness", 8, "keyspaces.membership.GroupPlanner", "isReplaced", returningFalse()),

        /**
         * Access fails open: the main store is only closed while some keyspace has client names.
         */
        MAIN_OPENS_WITH_LAST_NAME(
                "access",
                2,
                "keyspaces.catalog.AccessRules",
                "mainAdmitsOnlyListed",
                withResultOf(
                        "policy",
                        code ->
                                code.pop()
                                        .getstatic(
                                                type(AccessPolicy.class),
                                                "NONE",
                                                type(AccessPolicy.class)))),

        /**
         * A tool knows one store: the metrics, and so the doctor, miss the backups of keyspaces.
         */
        METRICS_MISS_KEYSPACE_BACKUPS(
                "coverage", 1, "server.backup.BackupProgress", "isInTrouble", returningFalse()),

        /** No check knows a refusal: a store calls itself healthy while its disk is too short. */
        SHORT_DISK_LOOKS_HEALTHY(
                "health",
                1,
                "server.clients.call.Obstacle",
                "isPresent",
                withResultOf("isDiskShort", code -> code.pop().iconst_0())),

        /** Use is not charged: a tenant's log has no limit. */
        LOG_IS_NOT_CHARGED(
                "disk",
                1,
                "keyspaces.memory.SharedDisk$Quota",
                "logBytesMax",
                atStart(code -> code.loadConstant(Long.MAX_VALUE).lreturn())),

        /** Advice cannot work: a removal asks for a restore, which asks for that removal. */
        RESTORE_NEEDS_ALL_MEMBERS(
                "advice",
                3,
                "keyspaces.controller.Creation",
                "checkAndCreate",
                withResultOf(
                        "hasMajority",
                        code ->
                                code.pop()
                                        .aload(1)
                                        .invokevirtual(
                                                ClassDesc.of(
                                                        "dev.plinth.keyspaces.controller.CatalogSurvey"),
                                                "silentMembers",
                                                MethodTypeDesc.of(ConstantDescs.CD_List))
                                        .invokeinterface(
                                                ConstantDescs.CD_List,
                                                "isEmpty",
                                                MethodTypeDesc.of(ConstantDescs.CD_boolean)))),

        /** A report is trusted: a replica stops because another, whose disk hangs, serves. */
        HUNG_REPLICA_COUNTS(
                "progress",
                27,
                "keyspaces.controller.StopCheck",
                "hasStored",
                atStart(code -> code.iconst_1().ireturn())),

        /** An idle store misses an event: nobody looks at the target for a quiescent keyspace. */
        IDLE_BACKUP_IS_NOT_WATCHED(
                "backup",
                1,
                "server.backup.KeyspaceBackup",
                "checkSoon",
                atStart(CodeBuilder::return_));

        private final String check;
        private final long seed;

        @SuppressWarnings("ImmutableEnumChecker") // never changed
        private final PlantedBug.Change change;

        Bug(String check, long seed, String type, String method, CodeTransform code) {
            this.check = check;
            this.seed = seed;
            this.change = new PlantedBug.Change("dev.plinth." + type, method, code);
        }

        private static CodeTransform returningFalse() {
            return atStart(code -> code.iconst_0().ireturn());
        }

        /** Adds code after each call of a method, to replace its result. */
        private static CodeTransform withResultOf(String method, Consumer<CodeBuilder> change) {
            return (code, element) -> {
                code.with(element);
                if (element instanceof InvokeInstruction call && call.name().equalsString(method)) {
                    change.accept(code);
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

    @Tag("slow")
    @Test
    void keyspacesComeAndGoAndLoseNothing() {
        SortedMap<String, Integer> counts = new TreeMap<>();
        List<String> violations = new ArrayList<>();
        List<String> wanted =
                List.of("create", "isolation", "healthy at probe", "keyspace restored from backup");
        // What a seed does changes with the members' code, so it may take a few more.
        for (long seed = FIRST;
                seed < FIRST + SEEDS + (counts.keySet().containsAll(wanted) ? 0 : 10);
                seed++) {
            try {
                KeyspaceSimulation.Totals run = new KeyspaceSimulation(seed, null).run();
                run.counts().forEach((kind, count) -> counts.merge(kind, count, Integer::sum));
                counts.merge("responses", run.answered(), Integer::sum);
                System.out.println("seed " + seed + " " + run);
            } catch (Violation e) {
                violations.add("seed " + seed + ": " + e.getMessage());
                e.printStackTrace(System.out);
            }
        }
        System.out.println(counts);
        assertThat(violations).isEmpty();
        assertThat(counts.keySet()).containsAll(wanted);
        assertThat(counts.get("responses")).isGreaterThan(50 * SEEDS);
        if (SEEDS >= 30) {
            assertThat(counts)
                    .containsKeys(
                            "create from",
                            "update",
                            "restore",
                            "delete",
                            "undelete",
                            "repair",
                            "files deleted",
                            "member removed",
                            "replica destroyed",
                            "replica fails",
                            "replica replaced",
                            "snapshot",
                            "access granted",
                            "main closed by policy alone",
                            "backup of keyspace fails",
                            "trouble for the doctor",
                            "advice followed",
                            "flood",
                            "hung disk",
                            "idle damage",
                            "member lost",
                            "steward defragments",
                            "steward gives up replica",
                            "steward replaces member");
        }
    }

    @Test
    @EnabledIfSystemProperty(named = Sizes.FULL, matches = ".*")
    void theSameSeedGivesTheSameRun() {
        assertThat(new KeyspaceSimulation(FIRST, null).run())
                .isEqualTo(new KeyspaceSimulation(FIRST, null).run());
    }

    @ParameterizedTest
    @EnumSource
    void bugChangesItsTarget(Bug bug) throws ClassNotFoundException {
        assertThat(new MutantLoader(List.of(bug.change)).takesEffect(bug.change)).isTrue();
    }

    /**
     * Each bug runs in its own copy of all classes, which is slow to warm up. {@code
     * -Dplinth.keyspace.sim.bug=REGEX} chooses some.
     */
    @ParameterizedTest
    @EnumSource
    @EnabledIfSystemProperty(named = "plinth.server.sim.bugs", matches = ".*")
    void plantedBugIsFound(Bug bug) throws ReflectiveOperationException {
        assumeTrue(bug.name().matches(System.getProperty("plinth.keyspace.sim.bug", ".*")));
        Object violation =
                new MutantLoader(List.of(bug.change))
                        .loadClass(KeyspaceSimulation.class.getName())
                        .getMethod("firstViolation", long.class, int.class)
                        .invoke(
                                null,
                                bug.seed,
                                Integer.getInteger("plinth.server.sim.bug.seeds", 400));
        System.out.println(bug + ": " + violation);
        assertThat((String) violation).matches("seed \\d+: " + bug.check + ": .*");
    }
}
