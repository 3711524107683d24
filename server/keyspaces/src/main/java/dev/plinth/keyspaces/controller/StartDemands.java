package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.controller.StartLimiter.Demand;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;

/**
 * Remembers the keyspaces that clients wait for, here or at another member, so that {@link
 * StartLimiter} starts their replicas first. Such a wait is a <em>demand</em>. It is remembered
 * even after the client's connection has ended, because a client that was sent away comes back. Any
 * thread.
 */
final class StartDemands {
    private final Set<Long> wantedByClients = ConcurrentHashMap.newKeySet();
    private final Set<Long> wantedByPeers = ConcurrentHashMap.newKeySet();
    private volatile LongConsumer listener = _ -> {};

    /** Sets the listener, which gets the cluster ID of each new demand and must not block. */
    void onDemand(LongConsumer newListener) {
        listener = newListener;
    }

    /** Notes that a client of this member waits for a keyspace. */
    void addClientDemand(long clusterId) {
        add(wantedByClients, clusterId);
    }

    /** Notes that a client of another member waits for a keyspace. */
    void addPeerDemand(long clusterId) {
        add(wantedByPeers, clusterId);
    }

    private void add(Set<Long> demands, long clusterId) {
        if (demands.add(clusterId)) {
            listener.accept(clusterId);
        }
    }

    boolean hasClientDemand(long clusterId) {
        return wantedByClients.contains(clusterId);
    }

    /** Returns the most urgent demand for a keyspace. */
    Demand mostUrgent(long clusterId) {
        if (wantedByPeers.contains(clusterId)) {
            return Demand.PEER;
        }
        return hasClientDemand(clusterId) ? Demand.CLIENT : Demand.NOBODY;
    }

    /** Drops the demands for a keyspace, because its replica serves or the keyspace is gone. */
    void clear(long clusterId) {
        wantedByClients.remove(clusterId);
        wantedByPeers.remove(clusterId);
    }
}
