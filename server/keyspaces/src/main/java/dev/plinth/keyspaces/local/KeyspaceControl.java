package dev.plinth.keyspaces.local;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import java.nio.file.Path;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Changes the catalog of keyspaces for an operator. Any thread may call these methods, and none of
 * them blocks.
 *
 * <p>A refused change fails with a {@code RefusedException} that says why, and has no effect. If a
 * change moves a port or a server name to another store, all members must confirm it. If one does
 * not do so in time, the call also fails, but the change stays in effect.
 */
public interface KeyspaceControl {
    /**
     * Creates a keyspace. Completes when it is active, and this member can serve it.
     *
     * @param snapshot a file from {@code snapshot save} with the keyspace's first content; null for
     *     an empty keyspace
     */
    CompletionStage<Keyspace> create(
            String name, Address address, long quotaBytes, @Nullable Path snapshot);

    /**
     * Replaces a keyspace with a new raft group that starts from the snapshot. The old group serves
     * until the new one is active. The old group then counts as deleted, and keeps its files for
     * {@code keepMillis}.
     */
    CompletionStage<Keyspace> restore(String name, Path snapshot, long keepMillis);

    /**
     * Changes the address and quota of a keyspace, or the server names under which clients reach
     * the main store. The change is refused if the address is no longer {@code before}.
     */
    CompletionStage<Void> update(String name, Address before, Address after, long quotaBytes);

    /**
     * Changes the access policy. All members must be up for that, unless the cluster already
     * refuses members of older releases.
     */
    CompletionStage<Void> changeAccessPolicy(AccessPolicy.Decision decision);

    /** Deletes a keyspace. The members keep its files for {@code keepMillis}. */
    CompletionStage<Void> delete(long clusterId, long keepMillis);

    /**
     * Brings a deleted keyspace back, while its files are kept and its name is free. Waits some
     * seconds until this member can serve it, but also succeeds if it cannot yet.
     */
    CompletionStage<Void> undelete(long clusterId);

    /**
     * Replaces this member's replica with a new one, if the other replicas can send it the data.
     */
    CompletionStage<Void> repair(long clusterId);
}
