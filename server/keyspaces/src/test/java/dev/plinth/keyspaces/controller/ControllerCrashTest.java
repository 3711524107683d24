package dev.plinth.keyspaces.controller;

import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.local.KeyspaceControl;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Goes through the life of a keyspace once for each step, with a crash at that step. */
class ControllerCrashTest {
    private static final Path SNAPSHOT = Path.of("monday.db");

    static LongStream seeds() {
        return LongStream.range(0, Long.getLong("plinth.keeper.seeds", 2));
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void creatingRestoringRepairingAndDeletingSurviveACrashAtEveryStep(long seed) {
        long steps = live(seed, Long.MAX_VALUE / 2);
        assertTrue(steps > 200, () -> "only " + steps + " steps");
        for (long step = 0; step < steps; step++) {
            var _ = live(seed, step);
        }
    }

    /** Returns the number of steps. */
    private static long live(long seed, long crashAfter) {
        FakeCluster cluster = new FakeCluster(seed, 3);
        cluster.members.forEach(each -> each.repairsItself = true);
        cluster.members.forEach(FakeMember::restart);
        cluster.run(0);
        long first = cluster.steps;
        cluster.crashAt = first + crashAfter;
        cluster.lossPercent = seed % 2 == 0 ? 0 : 10;
        String run = "seed " + seed + ", crash after " + crashAfter;

        insist(
                cluster,
                run,
                control -> control.create("shop", Address.NONE, 0, null),
                () -> cluster.truth().catalog().byName("shop") != null);
        long old = requireServing(cluster, run);

        FakeMember unlucky = cluster.members.get(1);
        unlucky.kill();
        unlucky.files.stored.remove(old);
        unlucky.start();
        cluster.run(120);
        assertEquals(old, requireServing(cluster, run), run);

        insist(
                cluster,
                run,
                control -> control.restore("shop", SNAPSHOT, 3_600_000),
                () -> shop(cluster).clusterId() != old);
        long restored = requireServing(cluster, run);
        assertEquals(SNAPSHOT, cluster.group(restored).snapshot, run);
        cluster.members.forEach(each -> assertTrue(each.files.stored.containsKey(old), run));

        insist(
                cluster,
                run,
                control -> control.delete(restored, 60_000),
                () -> cluster.truth().catalog().byName("shop") == null);
        // A creation that was given up keeps its files for a day.
        var _ = cluster.runUntil(() -> cluster.truth().catalog().keyspaces().isEmpty(), 90_000);
        cluster.run(120);
        assertEquals(List.of(), cluster.truth().catalog().keyspaces(), run);
        for (FakeMember each : cluster.members) {
            assertEquals(cluster.truth().catalog(), each.store().catalog(), run);
            assertEquals(Set.of(), each.files.storedClusterIds(), run);
            assertEquals(Set.of(), each.files.aside.keySet(), run);
            assertEquals(Set.of(), each.files.pendingCreations, run);
        }
        return cluster.steps - first;
    }

    /** Repeats a call until the catalog shows its effect, as an operator would. */
    private static void insist(
            FakeCluster cluster,
            String run,
            Consumer<KeyspaceControl> call,
            BooleanSupplier isDone) {
        for (int attempt = 0; !isDone.getAsBoolean(); attempt++) {
            assertTrue(attempt < 8, run);
            call.accept(cluster.members.get(cluster.random.nextInt(3)).control());
            cluster.run(120);
        }
    }

    private static Keyspace shop(FakeCluster cluster) {
        return requireNonNull(cluster.truth().catalog().byName("shop"));
    }

    private static long requireServing(FakeCluster cluster, String run) {
        Keyspace shop = shop(cluster);
        FakeGroup group = cluster.group(shop.clusterId());
        assertEquals(Keyspace.State.ACTIVE, shop.state(), run);
        assertEquals(3, group.voters.size(), run);
        assertEquals(Set.copyOf(shop.assignments().values()), group.voters, run);
        assertEquals(group.voters, group.running.keySet(), run);
        return shop.clusterId();
    }
}
