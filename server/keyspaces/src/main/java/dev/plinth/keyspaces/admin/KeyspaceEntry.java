package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.state.cluster.MemberIds;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;

/**
 * A keyspace of the catalog, as operators see it.
 *
 * @param id its cluster ID, in hexadecimal
 * @param keptUntil when a deleted keyspace loses its files, in UTC; otherwise null
 * @param isMissing whether it should serve, but was not restored together with the main store
 * @param isOrphan whether its record comes from a snapshot of the main store, so that it has no
 *     replicas. This can also be true of a deleted keyspace
 */
public record KeyspaceEntry(
        String name,
        String id,
        Keyspace.State state,
        Address address,
        long quotaBytes,
        @Nullable String keptUntil,
        boolean isMissing,
        boolean isOrphan) {
    static KeyspaceEntry of(Keyspace keyspace) {
        return new KeyspaceEntry(
                keyspace.name(),
                MemberIds.text(keyspace.clusterId()),
                keyspace.state(),
                keyspace.address(),
                keyspace.quotaBytes(),
                keyspace.state() == Keyspace.State.DELETED
                        ? Instant.ofEpochMilli(keyspace.keepUntilMillis())
                                .truncatedTo(ChronoUnit.SECONDS)
                                .toString()
                        : null,
                keyspace.isMissing(),
                keyspace.isOrphan());
    }

    public boolean isDeleted() {
        return state == Keyspace.State.DELETED;
    }
}
