package dev.plinth.raft.quorum;

/** A member's response to a vote request. */
public enum Vote {
    YES,
    NO,
    /** The member has not answered yet. */
    MISSING
}
