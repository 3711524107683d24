package dev.plinth.keyspaces.membership;

import java.util.List;

/**
 * A step that a leader can take in its keyspace's raft group: a change of the replicas, a transfer
 * of the leadership, or a probe. The IDs are those of replicas.
 */
sealed interface GroupChange {
    /**
     * Appends an entry without effect. Once that is applied, no earlier change is pending, and each
     * replica that stores it has proved that it works and has caught up.
     */
    record Probe() implements GroupChange {}

    /** Adds a replica as a learner. */
    record Add(long id, List<String> urls) implements GroupChange {}

    record Promote(long id) implements GroupChange {}

    record Update(long id, List<String> urls) implements GroupChange {}

    record Remove(long id) implements GroupChange {}

    /** Transfers the leadership to a replica. */
    record HandOver(long id) implements GroupChange {}
}
