package dev.plinth.lab.torture.availability;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.lab.torture.faults.Fault.Kind;
import dev.plinth.lab.torture.faults.FaultLog.Disturbance;
import java.util.List;
import org.junit.jupiter.api.Test;

class AvailabilityTest {
    private static final long SECOND = 1_000_000_000;

    /** The member recovers only long after the fault is lifted, which must not matter. */
    private static Disturbance fault(Kind kind, String member, int begin, int lifted) {
        return new Disturbance(member, "", kind, begin * SECOND, lifted * SECOND, 1_000 * SECOND);
    }

    private static Connectivity three(Disturbance... faults) {
        return new Connectivity(List.of("m1", "m2", "m3"), List.of(faults));
    }

    private static Probe read(String member, int second) {
        return new Probe(Probe.Kind.READ, member, second * SECOND, 1, null);
    }

    private static Probe failedWrite(String member, int second) {
        return new Probe(Probe.Kind.WRITE, member, second * SECOND, 5 * SECOND, "no response");
    }

    @Test
    void aCallAtTheVictimCountsUnlessTheFaultFallsBeforeItsDeadline() {
        Connectivity killed = three(fault(Kind.KILL, "m1", 10, 20));
        assertThat(killed.shouldBeServed(read("m1", 5))).isTrue();
        assertThat(killed.shouldBeServed(read("m1", 6))).isFalse();
        assertThat(killed.shouldBeServed(read("m1", 19))).isFalse();
        assertThat(killed.shouldBeServed(read("m1", 20))).isTrue();
        assertThat(killed.shouldBeServed(read("m2", 15))).isTrue();
    }

    @Test
    void noCallCountsWithoutAMajority() {
        Connectivity both =
                three(fault(Kind.HUNG_DISK, "m1", 10, 30), fault(Kind.PARTITION, "m2", 20, 22));
        assertThat(both.shouldBeServed(read("m3", 15))).isTrue();
        assertThat(both.shouldBeServed(read("m3", 16))).isFalse();
        assertThat(both.shouldBeServed(read("m3", 21))).isFalse();
        assertThat(both.shouldBeServed(read("m3", 22))).isTrue();
    }

    @Test
    void aStutteringDiskDisconnectsNobodyUnlessItLeavesNoMajority() {
        Connectivity both =
                three(fault(Kind.STUTTERING_DISK, "m1", 10, 30), fault(Kind.KILL, "m2", 20, 22));
        assertThat(both.shouldBeServed(read("m1", 12))).isTrue();
        assertThat(both.shouldBeServed(read("m1", 21))).isFalse();
        assertThat(both.shouldBeServed(read("m3", 21))).isFalse();
        assertThat(both.shouldBeServed(read("m1", 22))).isTrue();
    }

    @Test
    void faultsThatFollowEachOtherLeaveAMajority() {
        Connectivity inTurn = three(fault(Kind.KILL, "m1", 10, 12), fault(Kind.KILL, "m2", 12, 14));
        assertThat(inTurn.shouldBeServed(read("m3", 10))).isTrue();
    }

    @Test
    void slowLinksAndReplicasTakeNoVoteAway() {
        Connectivity slow =
                three(
                        fault(Kind.KILL, "m1", 0, 30),
                        fault(Kind.SLOW_LINK, "m2", 0, 30),
                        fault(Kind.SLOW_NETWORK, "m3", 0, 30),
                        fault(Kind.KILL, "m4", 0, 30));
        assertThat(slow.shouldBeServed(read("m2", 10))).isTrue();
    }

    @Test
    void noCallCountsDuringAFlood() {
        assertThat(three(fault(Kind.FLOOD, "m1", 0, 30)).shouldBeServed(read("m2", 10))).isFalse();
    }

    @Test
    void addsUpByCallAndByFault() {
        List<Probe> probes =
                List.of(
                        read("m2", 0),
                        failedWrite("m1", 10),
                        failedWrite("m2", 10),
                        new Probe(Probe.Kind.WRITE, "m2", 15 * SECOND, 2 * SECOND, null));
        Availability availability =
                new Availability().add(probes, three(fault(Kind.KILL, "m1", 10, 20)));
        assertThat(availability.summary()).endsWith("66.66 %, 2 of 3 calls (1 more did not count)");
        assertThat(availability.rows())
                .containsExactly(
                        List.of("all", "3", "1", "66.66 %", "33.33 %"),
                        List.of("read", "1", "0", "100.00 %", "100.00 %"),
                        List.of("write", "2", "1", "50.00 %", "0.00 %"),
                        List.of("around kill", "2", "1", "50.00 %", "0.00 %"),
                        List.of("around no fault", "1", "0", "100.00 %", "100.00 %"));
    }

    @Test
    void describesOnlyTheOutagesThatCount() {
        List<Probe> probes =
                List.of(
                        failedWrite("m1", 10),
                        failedWrite("m2", 10),
                        failedWrite("m2", 11),
                        read("m2", 12),
                        failedWrite("m2", 14));
        assertThat(Outages.describe(probes, three(fault(Kind.KILL, "m1", 10, 20))))
                .containsExactly(
                        "not served at m2 from 10.0 s to 11.0 s: 2 write (no response)",
                        "not served at m2 from 14.0 s to 14.0 s: 1 write (no response)");
    }
}
