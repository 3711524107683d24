package dev.plinth.keyspaces.memory;

import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.EngineOptions;

/**
 * Gives the storage engines of replicas their options, and their shares of memory and disk. A
 * server uses {@link KeyspaceEngines}, and a simulator has its own implementation.
 */
public interface ReplicaEngines {
    /** How to open a replica's files. */
    EngineOptions options();

    /** How much of this kind of memory all stores have together; 0 if there is no limit. */
    long totalBytes(Kind kind);

    /**
     * Gives an opened replica its share of the memory and the disk, until its parts are closed.
     *
     * @return the account from which the replica borrows memory beyond its share
     */
    OvercommitPool.Account addReplica(OpenedStorage engine, DataDir dir, RunningParts parts);

    /**
     * Whether a keyspace's replica has stopped for lack of room on the disk, and must stay stopped.
     */
    boolean mustStayStoppedForDiskSpace(long clusterId);
}
