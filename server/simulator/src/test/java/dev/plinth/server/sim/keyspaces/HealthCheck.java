package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.local.KeyspaceObstacles;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.clients.call.Obstacle;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import io.grpc.Status;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * Checks that a store which reports health accepts a put. The put passes all checks of a client's.
 * Health may end between the report and the put, so only several refusals in a row count.
 */
final class HealthCheck {
    private static final long PAUSE_NANOS_MAX = SimulationOptions.SECOND;
    private static final long RETRY_NANOS = 300 * SimulationOptions.MILLI;
    private static final long PATIENCE_NANOS = 15 * SimulationOptions.SECOND;
    private static final int ATTEMPTS = 3;

    /** A member cannot know beforehand that a fault or an overload will cost it a write. */
    private static final Set<Status.Code> OF_FAULTS =
            Set.of(Status.Code.UNAVAILABLE, Status.Code.DEADLINE_EXCEEDED, Status.Code.UNKNOWN);

    private final World world;
    private final RandomGenerator random;

    private int underWay;

    HealthCheck(World world) {
        this.world = world;
        this.random = world.newRandom();
    }

    /**
     * Probes random stores while there are faults. It objects to refusals that no fault explains.
     */
    void start() {
        if (world.isCalm()) {
            return;
        }
        KeyspaceProcess process = world.process(SimulatedMember.any(world.machines, random));
        List<Long> stores = stores();
        if (process != null) {
            probe(process, stores.get(random.nextInt(stores.size())), false, 1);
        }
        world.time.after(random.nextLong(PAUSE_NANOS_MAX), this::start);
    }

    /** Probes every store on every member, and objects to any failure. Only without faults. */
    void probeAll() {
        for (KeyspaceProcess process : world.processes()) {
            stores().forEach(clusterId -> probe(process, clusterId, true, 1));
        }
    }

    boolean isIdle() {
        return underWay == 0;
    }

    private List<Long> stores() {
        return Stream.concat(
                        Stream.of(World.MAIN), world.active().stream().map(each -> each.clusterId))
                .toList();
    }

    private void probe(KeyspaceProcess process, long clusterId, boolean isStrict, int attempt) {
        CompletableFuture<Status> end = new CompletableFuture<>();
        underWay++;
        world.time.after(PATIENCE_NANOS, () -> end.complete(Status.DEADLINE_EXCEEDED));
        process.after(
                attempt == 1 ? 0 : RETRY_NANOS,
                () -> {
                    LocalClient client = process.client(clusterId);
                    if (client == null || !reportsHealth(process, clusterId)) {
                        world.count("unhealthy at probe");
                        end.complete(Status.OK);
                    } else {
                        world.count("healthy at probe");
                        client.put(end::complete);
                    }
                });
        var _ =
                end.thenAccept(status -> {
                    if (status.isOk() || (!isStrict && OF_FAULTS.contains(status.getCode()))) {
                        underWay--;
                    } else {
                        world.time.after(
                                0, () -> refused(process, clusterId, isStrict, attempt, status));
                    }
                });
    }

    private void refused(
            KeyspaceProcess process, long clusterId, boolean isStrict, int attempt, Status status) {
        underWay--;
        if (!process.equals(world.process(process.machine))
                || !reportsHealth(process, clusterId)
                || isRemoved(process, clusterId)) {
            return;
        }
        if (attempt == ATTEMPTS) {
            throw new Violation(
                    "health",
                    "%s reports health on member %d, but refuses puts: %s"
                            .formatted(
                                    clusterId == World.MAIN
                                            ? "the main store"
                                            : world.tenant(clusterId),
                                    process.machine.index(),
                                    status.getDescription()));
        }
        probe(process, clusterId, isStrict, attempt + 1);
    }

    /** A removed member refuses calls while it waits for the others to know that, and then ends. */
    private boolean isRemoved(KeyspaceProcess process, long clusterId) {
        CheckedStore store = clusterId == World.MAIN ? world.main : world.tenant(clusterId).store;
        long id =
                Objects.requireNonNull(process.client(clusterId))
                        .context
                        .state()
                        .member()
                        .memberId();
        return store.committed.quorums().newest().removedIds().contains(id);
    }

    private static boolean reportsHealth(KeyspaceProcess process, long clusterId) {
        if (clusterId == World.MAIN) {
            return Obstacle.of(process.mainClient().context.state()).isEmpty();
        }
        Replica replica = process.view().replica(clusterId);
        return replica != null
                && process.view().serves(clusterId)
                && KeyspaceObstacles.inReplica(replica).isEmpty();
    }
}
