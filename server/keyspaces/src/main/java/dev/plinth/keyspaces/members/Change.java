package dev.plinth.keyspaces.members;

import java.util.List;

/** What a leader can do to its group. The IDs are those of replicas. */
sealed interface Change {
    /**
     * Appends an entry without effect. Once that is applied, no earlier change is pending, and each
     * replica that stores it has proved that it works and has caught up.
     */
    record Probe() implements Change {}

    record Add(long id, List<String> urls) implements Change {}

    record Promote(long id) implements Change {}

    record Update(long id, List<String> urls) implements Change {}

    record Remove(long id) implements Change {}

    record HandOver(long id) implements Change {}
}
