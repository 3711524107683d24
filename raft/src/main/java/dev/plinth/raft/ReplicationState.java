package dev.plinth.raft;

/**
 * How a leader sends entries to a member. {@link #toString} returns the name used in logs and
 * status.
 */
public enum ReplicationState {
    /** One append at a time, to find out where the logs agree. */
    PROBE("StateProbe"),
    /** Several appends in a row, without waiting for responses. */
    REPLICATE("StateReplicate"),
    /** No entries are sent until the member has received a snapshot. */
    SNAPSHOT("StateSnapshot");

    private final String displayName;

    ReplicationState(String displayName) {
        this.displayName = displayName;
    }

    @Override
    public String toString() {
        return displayName;
    }
}
