package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * Checks that members which serve as one cluster have the same keys and the same voters. Two
 * members serve as one if both pass a linearizable read, and raft's messages pass between them.
 */
final class AgreementCheck {
    private static final long WAIT_NANOS = 3 * SECOND;
    private static final List<String> STORES = List.of(Catalog.MAIN, Cluster.KEYSPACE);

    private AgreementCheck() {}

    /** Runs the check, and returns the machines whose main stores serve. */
    static List<Machine> run(World world) {
        // A member that has just started serves before all others have dialed it.
        world.pass(PeerLinks.DIAL_NANOS);
        List<Machine> serving = new ArrayList<>();
        for (String store : STORES) {
            List<MemberProcess> readers = serving(world, store);
            // A write whose client has given up may still be on its way.
            if (!world.await(WAIT_NANOS, () -> difference(readers, store) == null)) {
                throw new Violation("agreement", difference(readers, store));
            }
            if (store.equals(Catalog.MAIN)) {
                readers.forEach(process -> serving.add(process.machine));
            }
        }
        return serving.stream().filter(Machine::isReady).toList();
    }

    private static List<MemberProcess> serving(World world, String name) {
        Map<MemberProcess, CompletableFuture<Void>> reads = new LinkedHashMap<>();
        for (MemberProcess process : world.processes()) {
            OpenedMember store = process.store(name);
            if (store != null) {
                reads.put(
                        process,
                        new InternalProposer(store.consensus().member())
                                .readBarrier()
                                .toCompletableFuture());
            }
        }
        var _ = world.await(WAIT_NANOS, () -> reads.values().stream().allMatch(Future::isDone));
        reads.values().removeIf(read -> read.state() != Future.State.SUCCESS);
        return List.copyOf(reads.keySet());
    }

    private static @Nullable String difference(List<MemberProcess> readers, String name) {
        Map<MemberProcess, String> states = new LinkedHashMap<>();
        for (MemberProcess process : readers) {
            OpenedMember store = process.store(name);
            if (store != null) {
                states.put(
                        process,
                        "the voters %s and %s"
                                .formatted(
                                        store.membership().view().confState().voters().stream()
                                                .map(MemberIds::text)
                                                .toList(),
                                        StoreContent.of(store)));
            }
        }
        for (MemberProcess one : states.keySet()) {
            for (MemberProcess other : states.keySet()) {
                if (one.links().reaches(other) && !states.get(one).equals(states.get(other))) {
                    return "in the store %s, %s has %s, but %s has %s"
                            .formatted(
                                    name,
                                    one.machine,
                                    states.get(one),
                                    other.machine,
                                    states.get(other));
                }
            }
        }
        return null;
    }
}
