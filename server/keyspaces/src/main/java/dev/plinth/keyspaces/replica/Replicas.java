package dev.plinth.keyspaces.replica;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.lifecycle.StartException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Creates and opens this member's replicas of keyspaces. The methods block, and may run at the same
 * time for different keyspaces. After a crash in one of them, the files are either whole or absent.
 */
public interface Replicas {
    /**
     * Creates the durable files of a keyspace's first replica, the <em>founder</em>. It starts as
     * the only voter of the keyspace's raft group.
     *
     * @param snapshot a file from {@code snapshot save} with the first content; null for none
     */
    void createFounderFiles(Keyspace keyspace, long replicaId, @Nullable Path snapshot)
            throws StartException;

    /** Makes the durable, empty files of a replica that the group's leader will add. */
    void createEmptyFiles(Keyspace keyspace, long replicaId) throws StartException;

    /**
     * Returns the ID of the replica whose files this member has for the keyspace; empty if there
     * are no files.
     */
    OptionalLong storedReplicaId(Keyspace keyspace) throws StartException;

    /**
     * Checks that a closed replica has a log, and that its database opens. It changes nothing, and
     * reads only a few pages unless the database is missing. After a failure, {@code
     * DamageException.isDamage} tells whether the files are damaged.
     */
    void checkFiles(Keyspace keyspace, long replicaId) throws StartException;

    /**
     * Starts the replica from its files. After a failure, {@code DamageException.isDamage} tells
     * whether the files are damaged.
     *
     * @param onChange runs on any thread when the replica's leader or members change, when it
     *     becomes ready to serve clients, and when it stops by itself
     */
    Replica open(Keyspace keyspace, Runnable onChange) throws StartException;

    /** The cluster IDs of all keyspaces that have files here. */
    Set<Long> storedClusterIds() throws IOException;

    /** The data directory, whether it exists or not. */
    Path directory(Keyspace keyspace);

    /** Keeps a closed replica's files under another name, in place of any earlier such copy. */
    void setAside(long clusterId) throws IOException;

    /** Deletes a closed replica's files, and those that were set aside. */
    void delete(long clusterId) throws IOException;
}
