package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.controller.StartLimiter.Demand;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;

/**
 * Remembers the keyspaces that clients wait for, here or at another member, so that {@link
 * StartLimiter} starts their replicas first. A demand outlasts its connection, because a client
 * that was sent away comes back. Any thread.
 */
final class StartDemands {
    private final Set<Long> ofClients = ConcurrentHashMap.newKeySet();
    private final Set<Long> ofPeers = ConcurrentHashMap.newKeySet();
    private volatile LongConsumer listener = _ -> {};

    /** Sets the listener, which gets the cluster ID of each new demand and must not block. */
    void onDemand(LongConsumer newListener) {
        listener = newListener;
    }

    /** Notes that a client of this member waits for a keyspace. */
    void addClient(long clusterId) {
        add(ofClients, clusterId);
    }

    /** Notes that a client of another member waits for a keyspace. */
    void addPeer(long clusterId) {
        add(ofPeers, clusterId);
    }

    private void add(Set<Long> demands, long clusterId) {
        if (demands.add(clusterId)) {
            listener.accept(clusterId);
        }
    }

    boolean hasClient(long clusterId) {
        return ofClients.contains(clusterId);
    }

    /** Returns the most urgent demand for a keyspace. */
    Demand of(long clusterId) {
        if (ofPeers.contains(clusterId)) {
            return Demand.PEER;
        }
        return hasClient(clusterId) ? Demand.CLIENT : Demand.NOBODY;
    }

    /** Drops the demands for a keyspace, because its replica serves or the keyspace is gone. */
    void end(long clusterId) {
        ofClients.remove(clusterId);
        ofPeers.remove(clusterId);
    }
}
