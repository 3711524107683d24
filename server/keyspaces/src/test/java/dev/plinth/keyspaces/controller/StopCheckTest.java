package dev.plinth.keyspaces.controller;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.keyspaces.catalog.Address;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class StopCheckTest {
    private static final String HANGS = "member 2 (m2) is catching up, or cannot store entries";

    private final FakeCluster cluster = new FakeCluster(1, 3);
    private final long id = create();
    private final FakeGroup group = cluster.group(id);
    private final FakeGroup.Running third = requireNonNull(group.running.get(3L));

    private long create() {
        var _ = cluster.members.getFirst().control().create("shop", Address.NONE, 0, null);
        cluster.run(0);
        return cluster.groups.keySet().iterator().next();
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
    void reportOfAnEarlierReleaseHasNoIndex() {
        String text = third.member.report(id).text().replace(",\"stored\":1", "");
        assertThat(requireNonNull(requireNonNull(CatalogReport.parse(text)).group()).storedIndex())
                .isEqualTo(GroupView.UNKNOWN_INDEX);
    }
}
