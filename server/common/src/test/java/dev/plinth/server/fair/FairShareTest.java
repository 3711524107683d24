package dev.plinth.server.fair;

import static dev.plinth.server.fair.SimulatedMember.MILLI;
import static dev.plinth.server.fair.SimulatedMember.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.fair.SimulatedMember.Load;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What clients get from a simulated member. {@code -Dplinth.fair.seed} chooses other runs. */
final class FairShareTest {
    private static final long SMALL = Costs.ofWrite(4096);
    private static final long LARGE = Costs.ofWrite(400_000);
    private static final long MEASURED = 3 * SECOND;

    private final SimulatedMember member = new SimulatedMember(Long.getLong("plinth.fair.seed", 1));
    private final Party main = member.scheduler.open("main", () -> 0);

    private Load polite(Party keyspace) {
        return member.new Load(SMALL, 20 * MILLI).on(keyspace.connection("", "polite"), 1);
    }

    private Load hog(Party keyspace, String user, long cost, int connections, int callers) {
        Load load = member.new Load(cost, 0);
        for (int i = 0; i < connections; i++) {
            var _ = load.on(keyspace.connection(user, new Object()), callers);
        }
        return load;
    }

    private void measure(long settlingNanos, Load... loads) {
        member.run(settlingNanos);
        for (Load load : loads) {
            load.reset();
        }
        member.run(MEASURED);
    }

    @ParameterizedTest
    @CsvSource({"1, 500", "50, 10"})
    void clientsThatAreAloneOrEqualNeverWait(int connections, int callers) {
        Load hog = hog(main, "", 4 * SMALL, connections, callers);
        measure(2 * SECOND, hog);
        assertThat(hog.held).isZero();
        assertThat(member.scheduler.isGuarding()).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"400000, 1, 64", "400000, 64, 1", "8000, 1, 2000"})
    void politeClientIsQuickAndTheHogKeepsItsRate(long bytes, int connections, int callers) {
        Load hog = hog(main, "", Costs.ofWrite(bytes), connections, callers);
        Load polite = polite(main);
        measure(SECOND, hog, polite);
        assertThat(polite.p99()).isLessThan(12 * MILLI);
        assertThat(hog.use(MEASURED)).isGreaterThan(0.95);
    }

    @ParameterizedTest
    @CsvSource({"10, 0", "50, 0", "1, 30"})
    void distanceAndUnevenDisksCostNoThroughput(long leastMillis, long moreMillis) {
        member.distanceNanos =
                () -> leastMillis * MILLI + member.random().nextLong(moreMillis * MILLI + 1);
        Load hog = hog(main, "", 8 * SMALL, 1, 4000);
        Load polite = polite(main);
        measure(6 * SECOND, hog, polite);
        assertThat(hog.use(MEASURED)).isGreaterThan(0.8);
        assertThat(polite.p99()).isLessThan(6 * (leastMillis + moreMillis) * MILLI);
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 10, 30, 80})
    void largeWritesThatAreAloneGetEverythingAtAnyDistance(long millis) {
        member.distanceNanos = () -> millis * MILLI;
        Load hog = hog(main, "", LARGE, 1, 64);
        measure(3 * SECOND, hog);
        assertThat(hog.use(MEASURED)).isGreaterThan(0.9);
    }

    @Test
    void firstCallOfANewcomerIsQuickBesideLargeWrites() {
        var _ = hog(main, "", LARGE, 1, 64);
        member.run(3 * SECOND);
        Load polite = polite(main);
        member.run(SECOND / 10);
        assertThat(polite.latencies).isNotEmpty().allMatch(nanos -> nanos < 12 * MILLI);
    }

    @Test
    void largeCallsOnASlowMachineAreNotTakenForDistance() {
        member.nanosPerCost = 20;
        Load hog = hog(main, "", LARGE, 1, 64);
        Load polite = polite(main);
        measure(4 * SECOND, hog, polite);
        // Two of the hog's calls take 16 ms.
        assertThat(polite.p99()).isLessThan(20 * MILLI);
    }

    @Test
    void latencyRecoversWithinAFloodAfterTheDiskWasSlow() {
        member.distanceNanos = () -> 10 * MILLI;
        Load hog = hog(main, "", 16 * SMALL, 1, 500);
        Load polite = polite(main);
        member.run(2 * SECOND);
        member.distanceNanos = () -> MILLI / 2;
        measure(6 * SECOND, hog, polite);
        assertThat(polite.p99()).isLessThan(12 * MILLI);
    }

    @Test
    void usersGetTheSameWhateverTheirConnectionsAndSizes() {
        Load many = hog(main, "many", 4 * SMALL, 200, 2);
        Load large = hog(main, "large", LARGE, 1, 8);
        measure(SECOND, many, large);
        assertThat(many.use(MEASURED)).isBetween(0.4, 0.6);
        assertThat(large.use(MEASURED)).isBetween(0.4, 0.6);
    }

    @Test
    void keyspacesGetTheSameWhateverTheirUsers() {
        Party crowded = member.scheduler.open("crowded", () -> 0);
        Load crowd = member.new Load(LARGE, 0);
        for (int user = 0; user < 100; user++) {
            var _ = crowd.on(crowded.connection("user" + user, 0), 1);
        }
        Load one = hog(main, "", 4 * SMALL, 1, 200);
        measure(SECOND, crowd, one);
        assertThat(one.use(MEASURED)).isBetween(0.4, 0.6);
    }

    @Test
    void keyspaceWithoutAQuorumTakesNothingFromOthers() {
        Load stuck = hog(member.scheduler.open("stuck", () -> 0), "", LARGE, 4, 100);
        stuck.isStuck = true;
        member.run(100 * MILLI);
        Load hog = hog(main, "", LARGE, 1, 64);
        measure(SECOND, hog);
        assertThat(hog.use(MEASURED)).isGreaterThan(0.9);
    }

    @Test
    void hogGivesWayToAClientOfAnotherMember() {
        long[] here = {0};
        long[] there = {0};
        Load hog = hog(member.otherMember(here), "", LARGE, 1, 64);
        hog.memberCost = here;
        Load polite = polite(member.otherMember(there));
        polite.memberCost = there;
        measure(2 * SECOND, hog, polite);
        assertThat(polite.p99()).isLessThan(12 * MILLI);
        assertThat(hog.use(MEASURED)).isGreaterThan(0.95);
    }

    /** Such as after a restart: the member has not measured its base, and now it cannot. */
    @Test
    void distantMemberIsNotStarvedByBusyOthers() {
        member.distanceNanos = () -> 50 * MILLI;
        long[] there = {0};
        Load others = hog(member.otherMember(there), "", 4 * SMALL, 1, 200);
        others.memberCost = there;
        member.run(SECOND);
        long[] here = {0};
        Party keyspace = member.otherMember(here);
        Load own = hog(keyspace, "", 4 * SMALL, 1, 200);
        own.memberCost = here;
        polite(keyspace).memberCost = here;
        measure(5 * SECOND, own, others);
        assertThat((double) own.doneCost / others.doneCost).isGreaterThan(0.8);
    }

    @Test
    void floodThatNobodyHoldsBackLeavesAMemberAPart() {
        long floodNanos = member.scheduler.nowNanos() + SECOND / 10;
        int nanosPerCost = 20;
        Party keyspace =
                member.scheduler.open(
                        "main",
                        () -> Math.max(0, member.scheduler.nowNanos() - floodNanos) / nanosPerCost);
        Load polite = polite(keyspace);
        member.run(SECOND / 10);
        member.distanceNanos = () -> 50 * MILLI;
        Load own = hog(keyspace, "", SMALL, 1, 200);
        measure(3 * SECOND, own, polite);
        assertThat(own.doneCost).isGreaterThan(MEASURED / nanosPerCost / 16);
    }

    @Test
    void membersDoNotRaiseEachOthersTargets() {
        Load[] polite = new Load[3];
        for (int i = 0; i < polite.length; i++) {
            long[] own = {0};
            Party keyspace = member.otherMember(own);
            hog(keyspace, "", 8 * SMALL, 1, 200).memberCost = own;
            polite[i] = polite(keyspace);
            polite[i].memberCost = own;
        }
        measure(5 * SECOND, polite);
        assertThat(polite).allMatch(load -> load.p99() < 15 * MILLI);
    }
}
