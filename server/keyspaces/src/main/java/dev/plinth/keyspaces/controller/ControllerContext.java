package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.replica.Replicas;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.util.function.LongConsumer;

/**
 * The objects that the parts of the {@link ReplicaController} share.
 *
 * @param fileLimiter limits the concurrent work on the replicas' files
 * @param surveyLimiter limits the concurrent surveys (requests for the other members' reports),
 *     which many keyspaces may need at once
 * @param startLimiter limits the concurrent starts of replicas
 * @param requestReconcile makes the controller reconcile the keyspace with this cluster ID, in the
 *     current turn
 */
record ControllerContext(
        ControllerState state,
        ControllerEvents events,
        ReplicaController.Host host,
        TaskQueue tasks,
        TaskQueue.Limiter fileLimiter,
        TaskQueue.Limiter surveyLimiter,
        StartLimiter startLimiter,
        CatalogSync catalogSync,
        LongConsumer requestReconcile) {
    CatalogStore store() {
        return state.store();
    }

    MainStore main() {
        return state.main();
    }

    long memberId() {
        return state.memberId();
    }

    Replicas replicas() {
        return host.replicas();
    }

    Clock clock() {
        return host.clock();
    }

    Log log() {
        return host.log();
    }

    /**
     * Whether the catalog has assigned this member a newer replica of the keyspace than {@code
     * replicaId}.
     */
    boolean isOutdated(long replicaId, Keyspace keyspace) {
        long member = memberId();
        // A member's first replica has the member's own ID, so that ID stands in for a missing
        // assignment.
        return ReplicaIds.generation(replicaId, member)
                < ReplicaIds.generation(
                        keyspace.assignments().getOrDefault(member, member), member);
    }

    /**
     * Returns the wall-clock time after which a keyspace that is deleted now loses its files. The
     * sum cannot overflow.
     */
    long keepUntilMillis(long keepMillis) {
        long now = clock().wallMillis();
        return now + Math.clamp(keepMillis, 0, Long.MAX_VALUE - now);
    }
}
