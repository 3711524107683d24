package dev.plinth.raft;

/**
 * Whether a node uses the shortcuts of {@link RaftConfig#oneRoundTrip}, or why it does not. With
 * them, followers commit entries and confirm reads by themselves.
 */
public enum ShortcutStatus {
    /** Commits and reads take the shortcuts. */
    IN_USE,

    /** The option is off for this node. */
    OFF,

    /** No leader is known, or the leader does not offer the shortcuts. */
    NOT_OFFERED,

    /** The configuration is changing, or a new leader has not applied its first entry yet. */
    CHANGING,

    /**
     * A voter does not keep up with the leader, or the voters that take part are not a majority.
     * Commits take the ordinary path. Reads take the shortcut as long as a majority takes part.
     */
    TOO_FEW_VOTERS
}
