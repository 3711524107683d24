package dev.plinth.keyspaces.local;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Keyspace;
import java.nio.file.Path;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Changes the catalog for an operator. Any thread; nothing blocks. A refused change fails with a
 * {@code RefusedException} that says why, and has no effect. If a change moves a port or a name and
 * a member does not confirm that in time, the call also fails, but the change stays in effect.
 */
public interface KeyspaceControl {
    /**
     * Completes when the keyspace is active, and this member can serve it.
     *
     * @param snapshot a file from {@code snapshot save} with its content; null for an empty one
     */
    CompletionStage<Keyspace> create(
            String name, Address address, long quotaBytes, @Nullable Path snapshot);

    /**
     * Creates a new group from the snapshot. The old one serves until the new one is active, and
     * counts as deleted from then on.
     */
    CompletionStage<Keyspace> restore(String name, Path snapshot, long keepMillis);

    /**
     * Changes a keyspace, or the names of the main store, unless its address is no longer {@code
     * before}.
     */
    CompletionStage<Void> update(String name, Address before, Address after, long quotaBytes);

    /** Changes the access policy. That needs all members, unless older ones are refused already. */
    CompletionStage<Void> decide(AccessPolicy.Decision decision);

    CompletionStage<Void> delete(long clusterId, long keepMillis);

    /**
     * Brings a deleted keyspace back, while its files are kept and its name is free. Waits some
     * seconds until this member can serve it, but also succeeds if it cannot yet.
     */
    CompletionStage<Void> undelete(long clusterId);

    /** Replaces this member's replica with a new one, if the others can fill it. */
    CompletionStage<Void> repair(long clusterId);
}
