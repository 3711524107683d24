package dev.plinth.steward.autopilot;

import static dev.plinth.steward.autopilot.FakeCluster.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.server.testing.TestClock;
import dev.plinth.steward.rules.BackoffReconciler;
import dev.plinth.steward.rules.DiskTurns;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The autopilots of several stores on the same three members. */
class KeyspaceMaintenanceTest {
    private long now;
    private final List<FakeCluster> stores = new ArrayList<>();
    private final List<DiskTurns> disks =
            Stream.generate(() -> new DiskTurns(TestClock.ofNanos(() -> now), 3 * SECOND))
                    .limit(3)
                    .toList();

    private FakeCluster keyspace() {
        FakeCluster group = new FakeCluster(stores.size());
        for (DiskTurns disk : disks) {
            group.members.add(
                    new FakeMember(
                            group,
                            group.members.size() + 1,
                            0,
                            false,
                            reconciler ->
                                    new BackoffReconciler(
                                            disk.ofKeyspace().wrap(reconciler), SECOND)));
        }
        stores.add(group);
        return group;
    }

    private void pass(int seconds) {
        for (int i = 0; i < seconds; i++) {
            now += SECOND;
            stores.forEach(each -> each.pass(1));
        }
    }

    @Test
    void defragmentationWaitsForTheMembersTurn_butLiftingAnAlarmDoesNot() {
        FakeCluster sparse = keyspace();
        FakeCluster alarmed = keyspace();
        FakeCluster other = keyspace();
        List<DiskTurns.Turn> taken = disks.stream().map(DiskTurns::ofMainStore).toList();
        assertThat(taken).allMatch(DiskTurns.Turn::tryAcquire);
        sparse.member(1).holds(900, 100);
        other.member(1).holds(900, 100);
        alarmed.raise(AlarmType.NOSPACE, 1);
        pass(30);
        assertThat(sparse.actions).isEmpty();
        assertThat(alarmed.alarms).isEmpty();

        taken.forEach(DiskTurns.Turn::release);
        pass(150);
        assertThat(sparse.actions).containsExactly("m1 defragments");
        assertThat(other.actions).containsExactly("m1 defragments");
        assertThat(taken).allMatch(DiskTurns.Turn::tryAcquire);
    }

    @Test
    void nextTurnIsKeptForTheMainStoreForAWhile() {
        DiskTurns disk = disks.getFirst();
        DiskTurns.Turn shop = disk.ofKeyspace();
        assertThat(shop.tryAcquire()).isTrue();
        assertThat(disk.ofKeyspace().tryAcquire()).isFalse();
        assertThat(disk.ofMainStore().tryAcquire()).isFalse();
        shop.release();
        assertThat(shop.tryAcquire()).isFalse();
        now += 3 * SECOND;
        assertThat(shop.tryAcquire()).isTrue();
    }

    @Test
    void keyspaceThatStaysFullIsRarelySurveyed_untilItChanges() {
        FakeCluster full = keyspace();
        FakeCluster idle = keyspace();
        full.members.forEach(member -> member.holds(1000, 990));
        full.raise(AlarmType.NOSPACE, 1);
        pass(600);
        assertThat(full.member(1).surveys).isLessThan(25);
        assertThat(idle.member(1).surveys).isZero();

        for (FakeMember member : full.members) {
            member.holds(1000, 100);
            member.appliedIndex++;
        }
        pass(60);
        assertThat(full.alarms).isEmpty();
    }
}
