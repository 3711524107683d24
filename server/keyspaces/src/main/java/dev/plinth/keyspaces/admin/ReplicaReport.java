package dev.plinth.keyspaces.admin;

import java.util.List;

/**
 * The state of one member's replica of a keyspace, as part of a {@link MemberReport}. IDs are
 * hexadecimal. The figures are 0 unless the replica runs.
 *
 * @param keyspaceId the keyspace's cluster ID
 * @param id the replica's raft ID; empty unless it runs
 * @param leader the ID of the member whose replica leads; empty if this replica knows no leader
 * @param isProved whether the replica has just proved that it is up to date, by completing a
 *     linearizable read
 * @param problems what is wrong on this member, such as a port that is not open
 */
public record ReplicaReport(
        String keyspaceId,
        String id,
        Role role,
        String leader,
        long revision,
        long sizeBytes,
        long quotaBytes,
        boolean isProved,
        List<String> alarms,
        List<String> problems) {
    /** The replica's role in its raft group, or why it has none. */
    public enum Role {
        LEADER,
        FOLLOWER,
        LEARNER,
        STARTING,
        STOPPED
    }

    public boolean isRunning() {
        return !id.isEmpty();
    }
}
