package dev.plinth.server.sim.files;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.sim.MutantLoader;
import dev.plinth.server.sim.PlantedBug;
import dev.plinth.server.sim.PlantedBug.Change;
import dev.plinth.server.sim.ServerSimulationCampaign;
import dev.plinth.walio.CrashRun;
import dev.plinth.walio.peers.Sizes;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeTransform;
import java.lang.classfile.instruction.InvokeInstruction;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The generated tests find planted bugs that only harm other programs. */
class UnsafeFilesTest {
    private static final String REUSED = "etcd would reuse";
    private static final String CHANGED = "a finished file changed";

    enum Bug {
        /** A segment gets its head while it has a name that etcd reuses. */
        HEAD_UNDER_ETCDS_NAME(
                REUSED,
                in(
                        "SegmentRotation",
                        "hideFromEtcd",
                        PlantedBug.atStart(code -> code.aload(1).areturn()))),

        /** A power loss can give etcd's name back to a segment that has its head. */
        RENAME_BEFORE_HEAD_NOT_SYNCED(
                REUSED,
                in(
                        "SegmentRotation",
                        "hideFromEtcd",
                        replacing("syncDirectory", CodeBuilder::pop2))),

        /** A power loss can bring back the files of Plinth 0.4.0 that a start has removed. */
        REMOVAL_OF_LEFTOVERS_NOT_SYNCED(
                REUSED,
                in(
                        "TemporaryFiles",
                        "removeLeftovers",
                        replacing("syncDirectory", CodeBuilder::pop2))),

        /** A purged segment shrinks although somebody has linked or opened it. */
        SHARED_SEGMENT_SHRINKS(
                CHANGED,
                in("PurgedSegments", "add", assumingLastReference()),
                in("PurgedSegments", "shrink", assumingLastReference())),

        /** A second repair of a segment overwrites the copy of the first. */
        COPY_OF_REPAIR_OVERWRITTEN(
                CHANGED,
                in("TailRepair", "keepCopy", replacing("removeIfPresent", CodeBuilder::pop2)));

        private final String finding;

        @SuppressWarnings("ImmutableEnumChecker") // never changed
        private final List<Change> changes;

        Bug(String finding, Change... changes) {
            this.finding = finding;
            this.changes = List.of(changes);
        }

        private static Change in(String type, String method, CodeTransform code) {
            return new Change("dev.plinth.walio." + type, method, code);
        }

        private static CodeTransform assumingLastReference() {
            return replacing("isLastReference", code -> code.pop().iconst_1());
        }

        private static CodeTransform replacing(String method, Consumer<CodeBuilder> replacement) {
            return (code, element) -> {
                if (element instanceof InvokeInstruction call && call.name().equalsString(method)) {
                    replacement.accept(code);
                } else {
                    code.with(element);
                }
            };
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

    @ParameterizedTest
    @EnumSource
    void crashesOfTheLogFindIt(Bug bug) throws ReflectiveOperationException {
        assertThat(firstViolation(bug, CrashRun.class, 1000)).contains(bug.finding);
    }

    /** Each bug runs in its own copy of all classes, which is slow to warm up. */
    @ParameterizedTest
    @EnumSource(names = {"HEAD_UNDER_ETCDS_NAME", "SHARED_SEGMENT_SHRINKS"})
    @EnabledIfSystemProperty(named = Sizes.FULL, matches = ".*")
    void crashesOfWholeMembersFindIt(Bug bug) throws ReflectiveOperationException {
        assertThat(firstViolation(bug, CrashedCluster.class, 100)).contains(bug.finding);
    }

    private static String firstViolation(Bug bug, Class<?> search, int seeds)
            throws ReflectiveOperationException {
        Object violation =
                new MutantLoader(bug.changes)
                        .loadClass(search.getName())
                        .getMethod("firstViolation", long.class, int.class)
                        .invoke(null, 1L, seeds);
        System.out.println(bug + ": " + violation);
        return (String) violation;
    }
}
