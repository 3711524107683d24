package dev.plinth.keyspaces.catalog;

import java.util.Map;

/**
 * One raft group. A restore replaces it with another one of the same name.
 *
 * @param clusterId identifies the group for good; it is never used again
 * @param founderId the member that began the group as its only voter
 * @param seats for each member that has taken a seat, by its ID, the ID of its current replica
 * @param keepUntilMillis when a deleted keyspace loses its files; otherwise 0
 */
public record Keyspace(
        String name,
        long clusterId,
        State state,
        Address address,
        long quotaBytes,
        long founderId,
        Map<Long, Long> seats,
        long keepUntilMillis) {
    /** Only an active keyspace serves clients, and a deleted one has no replicas that run. */
    public enum State {
        CREATING,
        ACTIVE,
        DELETED
    }

    public Keyspace {
        seats = Map.copyOf(seats);
    }
}
