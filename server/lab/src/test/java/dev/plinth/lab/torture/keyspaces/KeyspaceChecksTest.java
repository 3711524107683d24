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
                .mapToObj(number -> new KeyVersion(Contents.key(number), number, 2, 2, 1, 0))
                .toList();
    }

    private static Contents withFirstAcknowledgedAndSecondInDoubt() {
        Contents contents = new Contents();
        contents.sending(1);
        contents.acknowledged(1, 2);
        contents.sending(2);
        return contents;
    }

    @Test
    void findsLostAndForeignValues() {
        Contents contents = withFirstAcknowledgedAndSecondInDoubt();
        assertThat(contents.contradiction(2, values())).contains("lost the writes [1]");
        assertThat(contents.contradiction(3, values(1, 7))).contains("nobody wrote", "#7");
        assertThat(contents.contradiction(1, values(1))).contains("at least 2");
    }

    @Test
    void aWriteInDoubtMayAppearLateButMustThenStay() {
        Contents contents = withFirstAcknowledgedAndSecondInDoubt();
        assertThat(contents.contradiction(2, values(1))).isNull();
        assertThat(contents.contradiction(3, values(1, 2))).isNull();
        assertThat(contents.contradiction(3, values(1))).contains("lost the writes [2]");
    }

    @Test
    void aRestoreDropsLaterWritesAndRaisesTheRevision() {
        Contents live = withFirstAcknowledgedAndSecondInDoubt();
        Contents snapshot = live.copy();
        live.sending(3);
        live.acknowledged(3, 9);
        Contents restored = snapshot.replacing(live);
        assertThat(restored.contradiction(10, values(1, 3))).contains("nobody wrote");
        assertThat(restored.contradiction(9, values(1))).contains("at least 10");
        assertThat(restored.contradiction(10, values(1))).isNull();
    }

    private static KeyspaceEntry entry(String id, State state) {
        return new KeyspaceEntry("shop", id, state, Address.NONE, 1, null, false, false);
    }

    @Test
    void findsChangesThatDoNotHold() {
        Expectations expected = new Expectations();
        expected.activated(new Group(entry("a", State.ACTIVE), new Contents()));
        assertThat(expected.contradiction(List.of())).contains("lacks");

        Group restored = new Group(entry("b", State.ACTIVE), new Contents());
        KeyspaceEntry former = entry("a", State.DELETED);
        expected.activated(restored);
        assertThat(expected.contradiction(List.of(restored.entry()))).contains("a as deleted");
        assertThat(expected.contradiction(List.of(former, restored.entry()))).isNull();

        expected.deleted(restored, false);
        assertThat(expected.contradiction(List.of(former, restored.entry())))
                .contains("has the deleted");
        assertThat(expected.contradiction(List.of(former))).isNull();
    }

    private static boolean isRefusal(String errors) {
        return Tenant.isRefusal(SnapshotCommands.reason(errors));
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
    void findsLeaks() {
        List<String> own = List.of("/m1/keyspaces/shop.a/member/snap/db");
        List<String> many = Collections.nCopies(10_000, "x");
        MemberResources before = new MemberResources(List.of("main"), own, own);
        assertThat(before.leakSince(before, List.of("a"), 3)).isNull();
        assertThat(before.leakSince(before, List.of("b"), 3)).contains("shop.a");
        assertThat(new MemberResources(many, own, own).leakSince(before, List.of("a"), 3))
                .contains("1 threads");
        assertThat(new MemberResources(own, many, own).leakSince(before, List.of("a"), 3))
                .contains("1 descriptors");
    }
}
