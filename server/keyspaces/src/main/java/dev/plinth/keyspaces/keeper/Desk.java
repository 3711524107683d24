package dev.plinth.keyspaces.keeper;

import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.replica.Replicas;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.util.function.LongConsumer;

/**
 * What the parts of the keeper share.
 *
 * @param files for work on the replicas' files
 * @param surveys for questions that many keyspaces may have at once
 * @param look makes the keeper look at a keyspace in this turn
 */
record Desk(
        KeptKeyspaces kept,
        Events events,
        Keeper.Host host,
        Turns turns,
        Turns.Lane files,
        Turns.Lane surveys,
        Starts starts,
        Comparisons comparisons,
        LongConsumer look) {
    CatalogStore store() {
        return kept.store();
    }

    MainStore main() {
        return kept.main();
    }

    long memberId() {
        return kept.memberId();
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

    /** Whether a later replica of this member has the seat. */
    boolean isOutdated(long replicaId, Keyspace keyspace) {
        long member = memberId();
        return ReplicaIds.generation(replicaId, member)
                < ReplicaIds.generation(keyspace.seats().getOrDefault(member, member), member);
    }

    /** The time after which a keyspace that is deleted now loses its files. */
    long keepUntil(long keepMillis) {
        long now = clock().wallMillis();
        return now + Math.clamp(keepMillis, 0, Long.MAX_VALUE - now);
    }
}
