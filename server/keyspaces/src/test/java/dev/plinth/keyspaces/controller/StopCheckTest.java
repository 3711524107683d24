package dev.plinth.keyspaces.controller;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.keyspaces.catalog.Address;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class StopCheckTest {
    private static final String HANGS = "member 2 (m2) is catching up, or cannot store entries";

    private final FakeCluster cluster = new FakeCluster(1, 3);
    private final long id = create(cluster, "shop");
    private final FakeGroup group = cluster.group(id);
    private final FakeGroup.Running first = requireNonNull(group.running.get(1L));
    private final FakeGroup.Running third = requireNonNull(group.running.get(3L));

    private static long create(FakeCluster in, String name) {
        var _ = in.members.getFirst().control().create(name, Address.NONE, 0, null);
        in.run(0);
        return requireNonNull(in.truth().catalog().byName(name)).clusterId();
    }

    /** Five members, of which the last one lets each question time out at three peer URLs. */
    private static FakeCluster withSilentMember(int keyspaces) {
        FakeCluster five = new FakeCluster(1, 5);
        for (int i = 0; i < keyspaces; i++) {
            var _ = create(five, "k" + i);
        }
        five.members.getLast().kill();
        five.members.getLast().latencyMillis = 9000;
        return five;
    }

    private static List<FakeGroup.Running> wantToEndThirds(FakeCluster in) {
        List<FakeGroup.Running> thirds =
                in.groups.values().stream().map(it -> requireNonNull(it.running.get(3L))).toList();
        thirds.forEach(FakeGroup.Running::wantToEnd);
        return thirds;
    }

    /** Makes the checks of all members overlap, and keeps an ended replica connected. */
    private void overlapChecks() {
        for (FakeMember each : cluster.members) {
            each.latencyMillis = 50;
            each.holdsJobs = true;
        }
    }

    private CompletableFuture<Void> repairThird() {
        CompletableFuture<Void> done = third.member.control().repair(id).toCompletableFuture();
        cluster.run(5);
        assertThat(done).isDone();
        return done;
    }

    @Test
    void replicaStopsOnlyOnceTheOthersStoreEntries_andSaysWhyItWaits() {
        group.hung.put(2L, group.lastIndex);
        third.wantToEnd();
        cluster.run(600);
        assertThat(third.end).isNull();
        assertThat(third.endDelay).contains(HANGS);
        group.hung.clear();
        cluster.run(5);
        assertThat(group.running).containsOnlyKeys(1L, 2L);
    }

    @Test
    void repairIsRefusedWhileAnotherDiskHangs() {
        group.hung.put(2L, group.lastIndex);
        assertThatThrownBy(repairThird()::join).hasMessageContaining(HANGS);
        assertThat(group.running).containsEntry(3L, third);
        group.hung.clear();
        assertThat(repairThird()).isCompleted();
    }

    @Test
    void noProbeWakesAGroupThatLacksAMember() {
        cluster.members.get(1).kill();
        third.wantToEnd();
        cluster.run(60);
        assertThat(third.endDelay).contains("member 2 (m2) does not respond");
        assertThat(group.lastIndex).isEqualTo(1);
    }

    @Test
    void replicaThatCannotWriteAProbeStopsOnlyIfItHasStalled() {
        group.losesProbes = true;
        third.wantToEnd();
        cluster.run(60);
        assertThat(third.end).isNull();
        third.isStalled = true;
        cluster.run(10);
        assertThat(third.end).isNotNull();
    }

    @Test
    void replicaThatStaysBehindNeedsNoProbe() {
        group.losesProbes = true;
        group.hung.put(3L, group.lastIndex++);
        assertThat(repairThird()).isCompleted();
    }

    @Test
    void silentMemberHardlyDelaysAStop() {
        FakeCluster five = withSilentMember(1);
        List<FakeGroup.Running> thirds = wantToEndThirds(five);
        five.run(1);
        assertThat(thirds).allMatch(it -> it.end != null);
    }

    @Test
    void silentMemberDoesNotKeepManyReplicasFromStopping() {
        FakeCluster five = withSilentMember(100);
        List<FakeGroup.Running> thirds = wantToEndThirds(five);
        assertThat(five.runUntil(() -> thirds.stream().allMatch(it -> it.end != null), 15))
                .isTrue();
    }

    @Test
    void distantMemberCounts() {
        cluster.members.get(1).latencyMillis = 2500;
        third.wantToEnd();
        cluster.run(10);
        assertThat(third.end).isNotNull();
        assertThat(third.endDelay).isNull();
    }

    @Test
    void checkThatTakesTooLongSaysSo() {
        FakeCluster five = withSilentMember(100);
        five.members.get(1).latencyMillis = 6000;
        List<FakeGroup.Running> thirds = wantToEndThirds(five);
        five.run(70);
        assertThat(thirds)
                .allMatch(it -> it.end != null || it.endDelay != null)
                .anyMatch(it -> String.valueOf(it.endDelay).contains("took more than 20 s"));
    }

    @Test
    void ofTwoDamagedReplicasOneStops_andTheOtherAfterItsRepair() {
        overlapChecks();
        first.wantToEnd();
        third.wantToEnd();
        cluster.run(10);
        assertThat(first.end).isNotNull();
        assertThat(third.end).isNull();
        cluster.members.forEach(each -> each.holdsJobs = false);
        var _ = first.member.control().repair(id);
        cluster.run(30);
        assertThat(third.end).isNotNull();
    }

    @Test
    void damagedReplicaWaitsForOneThatAnOperatorRepairs() {
        overlapChecks();
        var _ = first.member.control().repair(id);
        third.wantToEnd();
        cluster.run(10);
        assertThat(third.end).isNull();
    }

    @Test
    void replicaThatStaysBehindDoesNotWaitForOneThatNeedsIt() {
        group.hung.put(3L, group.lastIndex);
        first.wantToEnd();
        third.wantToEnd();
        cluster.run(20);
        assertThat(first.end).isNull();
        assertThat(third.end).isNotNull();
    }

    @Test
    void stalledReplicaRepeatsALostProbe() {
        group.hung.put(2L, group.lastIndex);
        group.losesProbes = true;
        third.isStalled = true;
        third.wantToEnd();
        cluster.run(1);
        group.losesProbes = false;
        cluster.run(60);
        assertThat(third.end).isNull();
        assertThat(third.endDelay).contains(HANGS);
    }

    @Test
    void stalledReplicaWaitsForALongElection_andSendsFewProbes() {
        group.isElecting = true;
        third.isStalled = true;
        third.wantToEnd();
        cluster.run(60);
        assertThat(third.end).isNull();
        assertThat(group.probes).isLessThan(60);
        group.isElecting = false;
        cluster.run(10);
        assertThat(third.end).isNotNull();
    }

    @Test
    void reportOfAnEarlierReleaseHasNoIndex() {
        String text = third.member.report(id).text().replace(",\"stored\":1", "");
        assertThat(requireNonNull(requireNonNull(CatalogReport.parse(text)).group()).storedIndex())
                .isEqualTo(GroupView.UNKNOWN_INDEX);
    }
}
