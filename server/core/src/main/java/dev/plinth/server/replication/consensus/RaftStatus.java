package dev.plinth.server.replication.consensus;

import dev.plinth.walio.io.Clock;

/**
 * The term and the leader, as the raft loop publishes them for the rest of the server. Immutable.
 *
 * @param leaderId the leader's id, 0 if unknown
 * @param soleLeaderTerm the current term if this member is the leader and no one else gets the log;
 *     otherwise 0
 * @param soleSinceIndex the commit index when this member became such a sole leader. Once it has
 *     applied this index, no former member can be ahead of it
 * @param lastLeaderLossNanos when a leader was last lost, as monotonic time; Long.MIN_VALUE if
 *     never
 * @param leaderDueNanos while there is no leader, the monotonic time by which an ordinary election
 *     should bring one
 * @param leaderChanges how many times there was a new leader
 */
public record RaftStatus(
        long term,
        long leaderId,
        boolean isLeader,
        long soleLeaderTerm,
        long soleSinceIndex,
        long lastLeaderLossNanos,
        long leaderDueNanos,
        long leaderChanges) {
    /** The status of a member that has just started, and has not heard of a leader yet. */
    static RaftStatus initial(long leaderDueNanos) {
        return new RaftStatus(
                /* term= */ 0,
                /* leaderId= */ 0,
                /* isLeader= */ false,
                /* soleLeaderTerm= */ 0,
                /* soleSinceIndex= */ 0,
                /* lastLeaderLossNanos= */ Long.MIN_VALUE,
                leaderDueNanos,
                /* leaderChanges= */ 0);
    }

    /** Whether there is a leader, or the next one is not overdue yet. */
    boolean expectsLeader(Clock clock) {
        return leaderId != 0 || leaderDueNanos - clock.monotonicNanos() > 0;
    }
}
