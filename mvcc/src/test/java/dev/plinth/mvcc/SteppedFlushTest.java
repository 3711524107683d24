package dev.plinth.mvcc;

import static dev.plinth.mvcc.SpillingStores.FILE;
import static dev.plinth.mvcc.SpillingStores.newDisk;
import static dev.plinth.mvcc.SpillingStores.open;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.PowerLossException;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Interrupts the flush of a transaction that has spilled, which takes several commits. */
class SteppedFlushTest {
    private static final int SPILL_BYTES = 4000;
    private static final long MINUTE_NANOS = 60_000_000_000L;

    private record State(long index, long revision, long hash) {
        static State of(TestMember member) {
            Backend backend = member.backend();
            return new State(
                    backend.consistentIndex(), member.store().currentRevision(), backend.hash());
        }
    }

    @Test
    void powerLossAtAnyCallLeavesAllOfTheEntryOrNothing() {
        SimulatedDisk whole = newDisk();
        State before;
        State after;
        long calls;
        try (TestMember member = filled(whole, SPILL_BYTES)) {
            before = State.of(member);
            calls = -whole.faults().changingCalls();
            commitLargeEntry(member);
            calls += whole.faults().changingCalls();
            after = State.of(member);
        }
        Set<State> found = new HashSet<>();
        for (long call = 0; call < calls; call++) {
            for (int seed = 0; seed < 4; seed++) {
                SimulatedDisk disk = newDisk();
                TestMember lost = filled(disk, SPILL_BYTES);
                disk.faults().losePowerAtCall(call);
                assertThatThrownBy(() -> commitLargeEntry(lost))
                        .isInstanceOf(PowerLossException.class);

                try (TestMember member = open(disk.crash(call * 4 + seed), SPILL_BYTES)) {
                    found.add(State.of(member));
                    if (State.of(member).equals(before)) {
                        commitLargeEntry(member);
                    }
                    assertThat(State.of(member)).as("call %d", call).isEqualTo(after);
                }
            }
        }
        assertThat(found).contains(before).isSubsetOf(before, after);
    }

    @Test
    void nobodyGetsTheStepsBeforeAFailedWrite() {
        int nth = 1;
        while (failsAtWrite(nth)) {
            nth++;
        }
        assertThat(nth).isGreaterThan(5);
    }

    private static boolean failsAtWrite(int nth) {
        SimulatedDisk disk = newDisk();
        TestMember member = filled(disk, SPILL_BYTES);
        Backend backend = member.backend();
        State before = State.of(member);
        applyLargeEntry(member);
        disk.faults().fail(CallKind.WRITE, nth, Errno.EIO);
        try {
            backend.flush();
            disk.faults().forgetPlans();
            member.close();
            return false;
        } catch (DatabaseException.Failed _) {
            requireAllRefused(backend, DatabaseException.Failed.class);
        }
        assertThat(backend.durableConsistentIndex()).isEqualTo(before.index());
        assertThatThrownBy(member::close).isInstanceOf(DatabaseException.Failed.class);
        try (TestMember again = open(disk, SPILL_BYTES)) {
            assertThat(State.of(again)).isEqualTo(before);
        }
        return true;
    }

    /** The first step needs the last revision's page, and only the last step needs the user's. */
    @ParameterizedTest
    @CsvSource({"0, last value", "4000, last value", "0, first user", "4000, first user"})
    void aDamagedPageStopsTheWritingButNotTheCommitter(int spillBytes, String damaged)
            throws IOException {
        SimulatedDisk disk = newDisk();
        try (TestMember member = filled(disk, spillBytes)) {
            Backend backend = member.backend();
            var _ = backend.committer().doWork(0);
            member.put(bytes("last"), bytes("last value"), 0);
            backend.flush();
            long flushed = backend.consistentIndex();
            applyLargeEntry(member);
            damage(disk, damaged);

            assertThatThrownBy(backend::flush).isInstanceOf(DatabaseException.Corrupted.class);

            var _ = backend.committer().doWork(MINUTE_NANOS);
            assertThat(backend.committer().doWork(2 * MINUTE_NANOS)).isZero();
            assertThat(backend.damage()).isNotNull();
            assertThat(backend.durableConsistentIndex()).isLessThanOrEqualTo(flushed);
            requireAllRefused(backend, DatabaseException.Corrupted.class);
        }
    }

    private static void requireAllRefused(Backend backend, Class<?> error) {
        assertThatThrownBy(backend::forceCommit).isInstanceOf(error);
        assertThatThrownBy(backend::hash).isInstanceOf(error);
        assertThatThrownBy(backend::snapshot).isInstanceOf(error);
        assertThatThrownBy(backend::defragment).isInstanceOf(error);
        assertThatThrownBy(backend.indexSupport()::beginTransfer).isInstanceOf(error);
        assertThatThrownBy(() -> backend.rewriteRevisions(_ -> {})).isInstanceOf(error);
    }

    private static void damage(SimulatedDisk disk, String text) throws IOException {
        String content = new String(disk.content(FILE), ISO_8859_1);
        try (DiskFile file = disk.open(FILE, Disk.OWNER_FILE, OpenFlag.WRITE);
                Arena arena = Arena.ofConfined()) {
            for (int at = content.indexOf(text); at >= 0; at = content.indexOf(text, at + 1)) {
                file.pwrite(arena.allocate(1), at);
            }
        }
    }

    /** A durable state with free pages, which the steps will reuse. */
    private static TestMember filled(SimulatedDisk disk, int spillBytes) {
        TestMember member = open(disk, spillBytes);
        for (int i = 0; i < 20; i++) {
            member.put(bytes("old" + i % 5), new byte[1000], 0);
        }
        var _ = member.apply(_ -> putUser(member, "first user"));
        member.compact(member.store().currentRevision());
        member.backend().forceCommit();
        return member;
    }

    private static void commitLargeEntry(TestMember member) {
        applyLargeEntry(member);
        member.backend().forceCommit();
    }

    private static void applyLargeEntry(TestMember member) {
        var _ =
                member.apply(store -> {
                    try (WriteView txn = store.write()) {
                        for (int i = 0; i < 30; i++) {
                            txn.put(bytes("new" + i), new byte[700], 0);
                        }
                        txn.deleteRange(bytes("old"), bytes("ole"));
                        txn.end();
                    }
                    return putUser(member, "second user");
                });
    }

    /** Long enough to give its bucket a page. */
    private static boolean putUser(TestMember member, String name) {
        member.backend().put(SchemaBucket.AUTH_USERS, bytes(name), new byte[1500]);
        return true;
    }

    private static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }
}
