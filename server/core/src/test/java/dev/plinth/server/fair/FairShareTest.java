package dev.plinth.server.fair;

import static dev.plinth.server.fair.SimulatedMember.MILLI;
import static dev.plinth.server.fair.SimulatedMember.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.fair.SimulatedMember.Load;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What clients get from a simulated member. {@code -Dplinth.fair.seed} chooses other runs. */
@Tag("slow")
final class FairShareTest {
    private static final long SMALL = Costs.ofWrite(4096);
    private static final long LARGE = Costs.ofWrite(400_000);
    private static final long MEASURED = 3 * SECOND;

    private final SimulatedMember member = new SimulatedMember(Long.getLong("plinth.fair.seed", 1));
    private final Flow main = member.scheduler.openKeyspace("main", () -> 0);

    private Load polite(Flow keyspace) {
        return member.new Load(SMALL, 20 * MILLI).on(keyspace.connection("", "polite"), 1);
    }

    private Load hog(Flow keyspace, String user, long cost, int connections, int callers) {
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
        assertThat(member.scheduler.isContended()).isFalse();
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

    /** Each of them is due a large write, and the polite client must not wait for them all. */
    @ParameterizedTest
    @CsvSource({"4096, false", "12000, false", "12000, true", "40000, false", "40000, true"})
    void politeClientIsQuickBesideManyConnectionsOrUsers(long bytes, boolean areUsers) {
        member.nanosPerCost = 20;
        Load polite = member.new Load(Costs.ofWrite(bytes), 20 * MILLI);
        var _ = polite.on(main.connection("", "polite"), 1);
        member.run(SECOND);
        Load hog = member.new Load(LARGE, 0);
        for (int i = 0; i < 64; i++) {
            var _ = hog.on(main.connection(areUsers ? "user" + i : "", i), 1);
        }
        measure(2 * SECOND, polite);
        assertThat(polite.p99()).isLessThan(20 * MILLI);
    }

    @ParameterizedTest
    @CsvSource({"4096, 100000", "200000, 1500000"})
    void writeOfAnySizeOvertakesMuchLargerOnes(long bytes, long hogBytes) {
        Load polite = member.new Load(Costs.ofWrite(bytes), 100 * MILLI);
        var _ = polite.on(main.connection("", "polite"), 1);
        member.run(SECOND);
        var _ = hog(main, "", Costs.ofWrite(hogBytes), 64, 1);
        measure(2 * SECOND, polite);
        assertThat(polite.p99()).isLessThan(30 * MILLI);
    }

    @ParameterizedTest
    @CsvSource({"2000, 256", "500, 40000"})
    void crowdWithSmallerWritesDoesNotStarveALargeOne(int connections, long bytes) {
        var _ = hog(main, "crowd", Costs.ofWrite(bytes), connections, 1);
        var _ = polite(main);
        Load rare = member.new Load(Costs.ofWrite(1_500_000), 200 * MILLI);
        member.run(SECOND);
        var _ = rare.on(main.connection("crowd", "rare"), 1);
        member.run(SECOND / 2);
        assertThat(rare.latencies).isNotEmpty();
    }

    @ParameterizedTest
    @CsvSource({"64, 400000, 150000", "64, 140000, 140000", "512, 20000, 200"})
    void newConnectionsDoNotStarveALastingOne(int callers, long hogBytes, long bytes) {
        Load hog = member.new Load(Costs.ofWrite(hogBytes), 0);
        var _ = hog.onEach(() -> main.connection("", new Object()), callers);
        Load lasting = hog(main, "", Costs.ofWrite(bytes), 1, 1);
        measure(2 * SECOND, hog, lasting);
        int callsOfOne = hog.latencies.size() / callers;
        assertThat(lasting.latencies.size()).isGreaterThan(callsOfOne / 3);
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
    void aLimitThatOnlyBurstsFillDoesNotGrow() {
        ConcurrencyLimit limit = new ConcurrencyLimit(2, 0);
        long first = limit.allowedCost();
        Job job = new IdleJob();
        job.cost = first / 2;
        for (long now = 20 * MILLI; now < SECOND; now += 20 * MILLI) {
            limit.recordWaitingJob();
            job.sinceNanos = now - MILLI;
            limit.recordFinishedJob(job, /* hasWaiters= */ false, now);
        }
        assertThat(limit.allowedCost()).isEqualTo(first);
    }

    private static final class IdleJob extends Job {
        @Override
        protected void started() {}

        @Override
        protected void dropped(boolean isTimeout) {}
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

    @ParameterizedTest
    @CsvSource({"1, '', 1", "1, other, 1", "0.2, '', 2"})
    void largeWritesRunSinglyBesideAPoliteClientOfABusyMachine(
            double machineLoad, String user, int mostAhead) {
        member.machineLoad = machineLoad;
        member.nanosPerCost = 20;
        // Long pauses vary enough that the calls meet each stage of a large write.
        Load polite = member.new Load(SMALL, 90 * MILLI).on(main.connection("", "polite"), 1);
        member.run(SECOND);
        Load hog = hog(main, user, LARGE, 1, 64);
        measure(8 * SECOND, hog, polite);
        long oneCall = member.nanosPerCost * LARGE;
        assertThat(polite.p99())
                .isBetween((mostAhead - 1) * (oneCall + MILLI), mostAhead * oneCall + MILLI);
        assertThat(hog.use(MEASURED)).isGreaterThan(0.8);
    }

    @ParameterizedTest
    @CsvSource({"400000, 1", "400000, 5", "400000, 10", "1000000, 2", "1000000, 30"})
    void largeWritesKeepTheirRateBesideAPoliteClientAtAnyDistance(long bytes, long millis) {
        member.distanceNanos = () -> millis * MILLI;
        Load hog = hog(main, "", Costs.ofWrite(bytes), 1, 64);
        Load polite = polite(main);
        measure(4 * SECOND, hog, polite);
        assertThat(hog.use(MEASURED)).isGreaterThan(0.8);
    }

    @Test
    void largeWritesRegainTheirRateAfterTheLeaderHasMovedAway() {
        Load polite = polite(main);
        member.run(SECOND);
        Load hog = hog(main, "", LARGE, 1, 64);
        member.run(2 * SECOND);
        member.distanceNanos = () -> 10 * MILLI;
        measure(9 * SECOND, hog, polite);
        assertThat(hog.use(MEASURED)).isGreaterThan(0.8);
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

    @ParameterizedTest
    @CsvSource({"0.2, 0.4, 0.6", "1, 0.2, 0.35"})
    void keyspacesGetTheSameWhateverTheirUsers(double machineLoad, double least, double most) {
        member.machineLoad = machineLoad;
        Flow crowded = member.scheduler.openKeyspace("crowded", () -> 0);
        Load crowd = member.new Load(LARGE, 0);
        for (int user = 0; user < 100; user++) {
            var _ = crowd.on(crowded.connection("user" + user, 0), 1);
        }
        Load one = hog(main, "", 4 * SMALL, 1, 200);
        measure(6 * SECOND, crowd, one);
        assertThat(one.use(MEASURED)).isBetween(least, most);
        assertThat(crowd.use(MEASURED)).isBetween(least, most);
    }

    @ParameterizedTest
    @CsvSource({"400000, 1, 1", "400000, 1, 64", "400000, 5, 64", "100000, 1, 64", "256, 1, 2000"})
    void floodsLeaveOtherKeyspacesHalfOfABusyMachine(long bytes, int keyspaces, int callers) {
        member.nanosPerCost = 20;
        Load hogs = member.new Load(Costs.ofWrite(bytes), 0);
        for (int i = 0; i < keyspaces; i++) {
            var _ =
                    hogs.on(
                            member.scheduler.openKeyspace("hog" + i, () -> 0).connection("", 0),
                            callers);
        }
        Load polite = polite(main);
        measure(2 * SECOND, hogs, polite);
        assertThat(hogs.use(MEASURED)).isBetween(0.3, 0.65);
    }

    @Test
    void writesThatStartTogetherAfterAPauseDoNotRaiseTheLimit() {
        member.syncsGroups = true;
        member.nanosPerCost = 20;
        var _ = hog(member.scheduler.openKeyspace("hog", () -> 0), "", SMALL, 1, 500);
        Load polite = polite(main);
        measure(2 * SECOND, polite);
        assertThat(polite.p99()).isLessThan(6 * MILLI);
    }

    @Test
    void floodsOnOtherMembersShareThatHalf() {
        member.nanosPerCost = 20;
        long start = member.scheduler.nowNanos();
        // The others keep a third of the machine busy.
        var _ =
                member.scheduler.openKeyspace(
                        "elsewhere", () -> (member.scheduler.nowNanos() - start) / 60);
        Load hog = hog(main, "", LARGE, 1, 64);
        measure(6 * SECOND, hog);
        assertThat(hog.use(MEASURED)).isBetween(0.1, 0.25);
    }

    @Test
    void limitDoesNotGrowDuringLongPauses() {
        member.nanosPerCost = 20;
        long start = member.scheduler.nowNanos();
        var _ =
                member.scheduler.openKeyspace(
                        "elsewhere", () -> (member.scheduler.nowNanos() - start) / 10);
        var _ = hog(member.scheduler.openKeyspace("hog", () -> 0), "", SMALL, 1, 2000);
        Load polite = member.new Load(SMALL, MILLI).on(main.connection("", "polite"), 1);
        measure(4 * SECOND, polite);
        assertThat(polite.latencies).allMatch(nanos -> nanos < 10 * MILLI);
    }

    @Test
    void writesThatAreRefusedAfterTheLogPauseToo() {
        member.nanosPerCost = 20;
        Load hog = hog(member.scheduler.openKeyspace("hog", () -> 0), "", LARGE, 1, 64);
        hog.isRefused = true;
        var _ = polite(main);
        measure(2 * SECOND, hog);
        assertThat(hog.use(MEASURED)).isBetween(0.3, 0.65);
    }

    /** Such as after an election. */
    @Test
    void manyKeyspacesWithAFewWaitingWritesDoNotPause() {
        Load all = member.new Load(SMALL, 0);
        for (int i = 0; i < 200; i++) {
            var _ =
                    all.on(
                            member.scheduler.openKeyspace("tenant" + i, () -> 0).connection("", 0),
                            5);
        }
        measure(SECOND, all);
        assertThat(all.use(MEASURED)).isGreaterThan(0.9);
    }

    @ParameterizedTest
    @CsvSource({
        "400000, 20, 0, 0",
        "400000, 5, 30, 0",
        "4096, 5, 0, 0",
        "32768, 5, 10, 0",
        "32768, 5, 1, 30"
    })
    void floodKeepsItsRateOnAMachineWithProcessorsToSpare(
            long bytes, long nanosPerCost, long leastMillis, long moreMillis) {
        member.machineLoad = 0.2;
        member.nanosPerCost = nanosPerCost;
        member.distanceNanos =
                () -> leastMillis * MILLI + member.random().nextLong(moreMillis * MILLI + 1);
        Load hog =
                hog(
                        member.scheduler.openKeyspace("hog", () -> 0),
                        "",
                        Costs.ofWrite(bytes),
                        1,
                        2000);
        Load polite = polite(main);
        measure(8 * SECOND, hog, polite);
        assertThat(hog.use(MEASURED)).isGreaterThan(0.8);
    }

    /** The pauses themselves, and the waits for the disk, leave that much. */
    @Test
    void pausesStayIfHalfOfTheProcessorsAreIdle() {
        member.machineLoad = 0.5;
        Load hog = hog(member.scheduler.openKeyspace("hog", () -> 0), "", LARGE, 1, 64);
        var _ = polite(main);
        measure(6 * SECOND, hog);
        assertThat(hog.use(MEASURED)).isBetween(0.3, 0.65);
    }

    @Test
    void pausesReturnWhenTheMachineIsBusyAgain() {
        member.machineLoad = 0.2;
        Load hog = hog(member.scheduler.openKeyspace("hog", () -> 0), "", LARGE, 1, 64);
        var _ = polite(main);
        member.run(6 * SECOND);
        member.machineLoad = 1;
        measure(2 * SECOND, hog);
        assertThat(hog.use(MEASURED)).isBetween(0.3, 0.65);
    }

    @Test
    void politeClientOfTheFloodingKeyspaceDoesNotWaitForItsPauses() {
        Flow flooded = member.scheduler.openKeyspace("flooded", () -> 0);
        var _ = hog(flooded, "hog", LARGE, 1, 64);
        var _ = polite(main);
        Load polite = polite(flooded);
        measure(2 * SECOND, polite);
        assertThat(polite.held).isZero();
    }

    @Test
    void pausesEndWhenTheOtherKeyspaceIsIdle() {
        member.nanosPerCost = 20;
        Load hog = hog(main, "", LARGE, 1, 64);
        Load polite = polite(member.scheduler.openKeyspace("other", () -> 0));
        member.run(2 * SECOND);
        polite.hasEnded = true;
        measure(3 * SECOND, hog);
        assertThat(hog.use(MEASURED)).isGreaterThan(0.9);
    }

    @Test
    void keyspaceWithoutAQuorumTakesNothingFromOthers() {
        member.machineLoad = 0.2;
        Load stuck = hog(member.scheduler.openKeyspace("stuck", () -> 0), "", LARGE, 4, 100);
        stuck.isStuck = true;
        member.run(100 * MILLI);
        Load hog = hog(main, "", LARGE, 1, 64);
        measure(6 * SECOND, hog);
        assertThat(hog.use(MEASURED)).isGreaterThan(0.9);
    }

    /** Writes that were sent to a leader that has died end only with their timeout. */
    @Test
    void lostWritesDoNotKeepTheirKeyspaceWaiting() {
        Load busy = hog(member.scheduler.openKeyspace("busy", () -> 0), "", SMALL, 1, 1000);
        var _ = polite(main);
        member.run(SECOND);
        busy.isStuck = true;
        member.run(SECOND / 5);
        busy.isStuck = false;
        busy.reset();
        member.run(SECOND / 2);
        assertThat(busy.doneCost).isPositive();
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
        Flow keyspace = member.otherMember(here);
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
        Flow keyspace =
                member.scheduler.openKeyspace(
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
            Flow keyspace = member.otherMember(own);
            hog(keyspace, "", 8 * SMALL, 1, 200).memberCost = own;
            polite[i] = polite(keyspace);
            polite[i].memberCost = own;
        }
        measure(5 * SECOND, polite);
        assertThat(polite).allMatch(load -> load.p99() < 15 * MILLI);
    }
}
