package dev.plinth.raft;

/** How a leader makes sure that it still leads before it allows a linearizable read. */
public enum ReadOnlyOption {
    /** It sends heartbeats and waits for the responses of a quorum. */
    SAFE,
    /**
     * It asks nobody, and relies on its lease: the time in which the others elect no new leader.
     * This is faster, but reads may be stale if the members' clocks run at very different speeds.
     * Requires {@link RaftConfig#checkQuorum}.
     */
    LEASE_BASED
}
