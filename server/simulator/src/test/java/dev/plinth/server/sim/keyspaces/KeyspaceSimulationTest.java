package dev.plinth.server.sim.keyspaces;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.sim.MutantLoader;
import dev.plinth.server.sim.PlantedBug;
import dev.plinth.server.sim.ServerSimulationCampaign;
import dev.plinth.server.sim.Violation;
import dev.plinth.walio.peers.Sizes;
import java.lang.classfile.CodeBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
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

    /** Each names the check that must find it. */
    enum Bug {
        /** A replica that has lost its files gets new ones under the same ID. */
        REPLICA_ID_USED_AGAIN(
                "identity",
                "keyspaces.catalog.ReplicaIds",
                "next",
                code -> code.lload(0).lreturn()),

        /** A deleted keyspace does not keep its files. */
        FILES_NOT_KEPT(
                "files", "keyspaces.keeper.Desk", "keepUntil", code -> code.lconst_0().lstore(1)),

        /** A group keeps the replica that a newer one has replaced. */
        REPLACED_REPLICA_STAYS(
                "liveness",
                "keyspaces.members.GroupRules",
                "isReplaced",
                code -> code.iconst_0().ireturn());

        private final String check;

        @SuppressWarnings("ImmutableEnumChecker") // never changed
        private final PlantedBug.Change change;

        Bug(String check, String type, String method, Consumer<CodeBuilder> prefix) {
            this.check = check;
            this.change =
                    new PlantedBug.Change("dev.plinth." + type, method, PlantedBug.atStart(prefix));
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
    void keyspacesComeAndGoAndLoseNothing() {
        SortedMap<String, Integer> counts = new TreeMap<>();
        List<String> violations = new ArrayList<>();
        for (long seed = FIRST; seed < FIRST + SEEDS; seed++) {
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
        assertThat(counts).containsKeys("create", "isolation");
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
                            "snapshot");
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

    /** Each bug runs in its own copy of all classes, which is slow to warm up. */
    @ParameterizedTest
    @EnumSource
    @EnabledIfSystemProperty(named = "plinth.server.sim.bugs", matches = ".*")
    void plantedBugIsFound(Bug bug) throws ReflectiveOperationException {
        Object violation =
                new MutantLoader(List.of(bug.change))
                        .loadClass(KeyspaceSimulation.class.getName())
                        .getMethod("firstViolation", long.class, int.class)
                        .invoke(
                                null,
                                FIRST,
                                Integer.getInteger("plinth.server.sim.bug.seeds", 400));
        System.out.println(bug + ": " + violation);
        assertThat((String) violation).matches("seed \\d+: " + bug.check + ": .*");
    }
}
