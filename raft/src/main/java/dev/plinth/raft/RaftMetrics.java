package dev.plinth.raft;

/**
 * Receives a raft node's events, so that the application can count them. Called on the node's
 * thread, so an implementation must be quick.
 */
public interface RaftMetrics {
    /** Ignores everything. */
    RaftMetrics NONE = new RaftMetrics() {};

    /** The node took on a role, or kept its role in a new term. */
    default void roleTaken(Role role, long term) {}

    /** An election started, or just a pre-vote if {@code preVote} is set. */
    default void campaignStarted(long term, boolean preVote) {}

    /** Entries were rejected; the proposer must retry. */
    default void proposalsDropped(int entries) {}

    /** The commit index increased. */
    default void committed(long from, long to) {}

    /** A follower is so far behind that it gets a snapshot. */
    default void snapshotSent(long to, long index) {}

    /** A snapshot replaced the log. */
    default void snapshotRestored(long index) {}

    /** A follower rejected an append, because its log is different or too short. */
    default void appendRejected(long from) {}

    /** The leader stepped down because no quorum answered. */
    default void quorumLost(long term) {}

    /** Linearizable reads were confirmed. */
    default void readsConfirmed(int count) {}
}
