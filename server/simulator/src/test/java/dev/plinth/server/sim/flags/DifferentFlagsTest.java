package dev.plinth.server.sim.flags;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.sim.MutantLoader;
import dev.plinth.server.sim.PlantedBug;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.apply.QuotaSwitch;
import dev.plinth.walio.peers.Sizes;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.Opcode;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class DifferentFlagsTest {
    /** Ways in which the effect of an entry depends on the member. */
    enum Bug {
        /** The database gets the lifetime that the local election timeout demands. */
        LEASE_HAS_THE_LOCAL_MINIMUM(
                "state",
                new PlantedBug.Change(
                        "dev.plinth.mvcc.lease.Lease",
                        "<init>",
                        PlantedBug.atStart(code ->
                                code.lload(3)
                                        .lload(5)
                                        .lcmp()
                                        .ifThen(Opcode.IFLT, then -> then.lload(5).lstore(3))))),

        /** A start or a snapshot switches the prefix quotas on. */
        QUOTA_SWITCH_IS_FORGOTTEN("state", skips(QuotaSwitch.class, "recover")),

        /** A replica proposes its alarm, and the leader accepts it. */
        REPLICA_RAISES_NOSPACE(
                "replica",
                skips(BackendQuota.class, "enforceOnlyAsVoter"),
                new PlantedBug.Change(
                        AlarmStore.class.getName(),
                        "raisesNoSpace",
                        PlantedBug.atStart(code -> code.iconst_0().ireturn())));

        private final String check;

        @SuppressWarnings("ImmutableEnumChecker") // never changed
        private final List<PlantedBug.Change> changes;

        Bug(String check, PlantedBug.Change... changes) {
            this.check = check;
            this.changes = List.of(changes);
        }
    }

    private static PlantedBug.Change skips(Class<?> type, String method) {
        return new PlantedBug.Change(
                type.getName(), method, PlantedBug.atStart(CodeBuilder::return_));
    }

    private static String firstViolation(List<PlantedBug.Change> changes, int seeds)
            throws ReflectiveOperationException {
        return (String)
                new MutantLoader(changes)
                        .loadClass(DifferentFlags.class.getName())
                        .getMethod("firstViolation", long.class, int.class)
                        .invoke(null, 1L, seeds);
    }

    @Test
    void membersWithDifferentFlagsHaveTheSameState() {
        assertThat(DifferentFlags.firstViolation(1, Sizes.of(1, 100))).isEmpty();
    }

    /** Each bug runs in its own copy of all classes, which is slow to warm up. */
    @ParameterizedTest
    @EnumSource
    @EnabledIfSystemProperty(named = Sizes.FULL, matches = ".*")
    void plantedBugIsFound(Bug bug) throws ReflectiveOperationException {
        assertThat(firstViolation(bug.changes, 100)).matches("seed \\d+: " + bug.check + ": .*");
    }

    /** The replica proposes its alarm, as etcd and Plinth up to 0.5.0 do. */
    @Test
    @EnabledIfSystemProperty(named = Sizes.FULL, matches = ".*")
    void leaderDropsTheAlarmOfAnOlderReplica() throws ReflectiveOperationException {
        assertThat(firstViolation(List.of(skips(BackendQuota.class, "enforceOnlyAsVoter")), 2))
                .isEmpty();
    }
}
