package dev.plinth.lab.torture.keyspaces;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.lab.torture.faults.Fault;
import dev.plinth.lab.torture.faults.FaultLog.Disturbance;
import dev.plinth.lab.torture.history.KeyVersion;
import dev.plinth.lab.torture.keyspaces.Expectations.Group;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Each check finds its kind of fault, and accepts what may happen. */
class KeyspaceChecksTest {
    private static List<KeyVersion> values(long... numbers) {
        return LongStream.of(numbers)
                .mapToObj(
                        number -> new KeyVersion(ExpectedContents.key(number), number, 2, 2, 1, 0))
                .toList();
    }

    private static ExpectedContents withFirstAcknowledgedAndSecondInDoubt() {
        ExpectedContents contents = new ExpectedContents();
        contents.recordSent(1);
        contents.recordAcknowledged(1, 2);
        contents.recordSent(2);
        return contents;
    }

    @Test
    void findsLostAndForeignValues() {
        ExpectedContents contents = withFirstAcknowledgedAndSecondInDoubt();
        assertThat(contents.checkAndRecordRead(2, values())).contains("lost the writes [1]");
        assertThat(contents.checkAndRecordRead(3, values(1, 7))).contains("nobody wrote", "#7");
        assertThat(contents.checkAndRecordRead(1, values(1))).contains("at least 2");
    }

    @Test
    void aWriteInDoubtMayAppearLateButMustThenStay() {
        ExpectedContents contents = withFirstAcknowledgedAndSecondInDoubt();
        assertThat(contents.checkAndRecordRead(2, values(1))).isNull();
        assertThat(contents.checkAndRecordRead(3, values(1, 2))).isNull();
        assertThat(contents.checkAndRecordRead(3, values(1))).contains("lost the writes [2]");
    }

    @Test
    void aRestoreDropsLaterWritesAndRaisesTheRevision() {
        ExpectedContents live = withFirstAcknowledgedAndSecondInDoubt();
        ExpectedContents snapshot = live.copy();
        live.recordSent(3);
        live.recordAcknowledged(3, 9);
        ExpectedContents restored = snapshot.restoredOver(live);
        assertThat(restored.checkAndRecordRead(10, values(1, 3))).contains("nobody wrote");
        assertThat(restored.checkAndRecordRead(9, values(1))).contains("at least 10");
        assertThat(restored.checkAndRecordRead(10, values(1))).isNull();
    }

    private static KeyspaceEntry entry(String id, State state) {
        return new KeyspaceEntry("shop", id, state, Address.NONE, 1, null, false, false);
    }

    @Test
    void findsChangesThatDoNotHold() {
        Expectations expected = new Expectations();
        expected.recordActivation(new Group(entry("a", State.ACTIVE), new ExpectedContents()));
        assertThat(expected.findMismatch(List.of())).contains("lacks");

        Group restored = new Group(entry("b", State.ACTIVE), new ExpectedContents());
        KeyspaceEntry former = entry("a", State.DELETED);
        expected.recordActivation(restored);
        assertThat(expected.findMismatch(List.of(restored.entry()))).contains("a as deleted");
        assertThat(expected.findMismatch(List.of(former, restored.entry()))).isNull();

        expected.recordDeletion(restored, false);
        assertThat(expected.findMismatch(List.of(former, restored.entry())))
                .contains("has the deleted");
        assertThat(expected.findMismatch(List.of(former))).isNull();
    }

    private static boolean isRefusal(String errors) {
        return Tenant.isRefusal(SnapshotCommands.extractError(errors));
    }

    @Test
    void onlyTheErrorOfACommandCanBeARefusal() {
        String warning = "Warning: cannot ask member m2 (Error: so no keyspace can be changed)\n";
        assertThat(isRefusal(warning + "Error: a new keyspace needs all members\n")).isTrue();
        assertThat(isRefusal("Error: nothing was changed\n")).isTrue();
        assertThat(isRefusal(warning + "Error: connection reset\n")).isFalse();
        assertThat(isRefusal(warning)).isFalse();
        assertThat(isRefusal("Error: m2 is leaving the cluster; it may still take effect"))
                .isFalse();
    }

    private static String line(String level, String time, String text) {
        return "{\"level\":\"%s\",\"ts\":\"2026-01-02T%s\",\"msg\":\"%s\"}"
                .formatted(level, time, text);
    }

    @Test
    void onlyAHarmfulFaultOfTheSameMemberExplainsAnError() {
        long end = Duration.ofSeconds(5).toNanos();
        LogCheck check =
                new LogCheck(
                        Instant.parse("2026-01-02T10:00:00Z"),
                        List.of(
                                new Disturbance("m1", "", Fault.Kind.FULL_DISK, 0, end, end),
                                new Disturbance("m2", "", Fault.Kind.PAUSE, 0, end, end)));
        String during = line("error", "11:00:01.000000+0100", "agent failed");
        assertThat(check.isUnexpected("m1", during)).isFalse();
        assertThat(check.isUnexpected("m2", during)).isTrue();
        assertThat(check.isUnexpected("m1", line("error", "10:01:00.000000Z", "late"))).isTrue();
        assertThat(check.isUnexpected("m2", line("warn", "10:00:01.000000Z", "slow"))).isFalse();
        assertThat(check.isUnexpected("m1", line("warn", "10:00:01Z", "NullPointerException")))
                .isTrue();
    }

    @Test
    void aRefusedTakeOverIsExpectedOnlyIfAnotherFaultExplainsIt() {
        Instant start = Instant.parse("2026-01-02T10:00:00Z");
        long end = Duration.ofSeconds(5).toNanos();
        Disturbance takeOver = new Disturbance("m1", "", Fault.Kind.TAKE_OVER, 0, end, end);
        Disturbance outage = new Disturbance("m2", "", Fault.Kind.BACKUP_OUTAGE, 0, end, end);
        String refusal =
                line("fatal", "10:00:01Z", "take-over: refused --backup-url: cannot write to b");
        LogCheck both = new LogCheck(start, List.of(takeOver, outage));
        assertThat(both.isUnexpected("m1", refusal)).isFalse();
        assertThat(both.isUnexpected("m2", refusal)).isTrue();
        assertThat(both.isUnexpected("m1", line("fatal", "10:00:01Z", "agent failed"))).isTrue();
        assertThat(new LogCheck(start, List.of(takeOver)).isUnexpected("m1", refusal)).isTrue();
    }

    @Test
    void findsLeaks() {
        List<String> own = List.of("/m1/keyspaces/shop.a/member/snap/db");
        List<String> many = Collections.nCopies(10_000, "x");
        MemberResources before = new MemberResources(List.of("main"), own, own);
        assertThat(before.findLeakSince(before, List.of("a"), 3)).isNull();
        assertThat(before.findLeakSince(before, List.of("b"), 3)).contains("shop.a");
        assertThat(new MemberResources(many, own, own).findLeakSince(before, List.of("a"), 3))
                .contains("1 threads");
        assertThat(new MemberResources(own, many, own).findLeakSince(before, List.of("a"), 3))
                .contains("1 descriptors");
    }
}
