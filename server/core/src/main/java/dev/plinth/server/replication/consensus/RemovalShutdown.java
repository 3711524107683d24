package dev.plinth.server.replication.consensus;

import dev.plinth.raft.RawNode;

/**
 * Stops a member that was removed from the cluster, once the others no longer need it.
 *
 * <p>Until the others know that the removal is committed, they still ask the removed member for its
 * vote. With two members, the remaining one could never become leader if the removed one stopped
 * too early. So a removed member stays until another voter tells it that it was removed. A voter
 * does so once its own log durably holds the removal.
 *
 * <p>A removed member stays for at least a second, like in etcd, so that its clients get their
 * responses. It never stays longer than a minute, because the others may never come back.
 *
 * <p>Only the raft loop uses this, except for {@link #begin}.
 */
final class RemovalShutdown {
    static final long STAY_NANOS_MIN = 1_000_000_000L;
    static final long STAY_NANOS_MAX = 60_000_000_000L;

    private final RaftInbox inbox;
    private final Runnable stopMember;
    private volatile boolean hasAppliedRemoval;

    /** Whether any peer has said that this member was removed. */
    private boolean isReportedByPeer;

    /** Whether a voter has said so, which means that the others no longer need this member. */
    private boolean isReportedByVoter;

    private boolean isTimerStarted;
    private long timerStartNanos;
    private boolean isStopped;

    /**
     * Creates the shutdown, which does nothing until {@link #begin} or {@link #onRemovalReported}.
     *
     * @param stopMember stops the member
     */
    RemovalShutdown(RaftInbox inbox, Runnable stopMember) {
        this.inbox = inbox;
        this.stopMember = stopMember;
    }

    /** Call this when this member has applied its own removal. Any thread. */
    void begin() {
        hasAppliedRemoval = true;
        // From now on, this member only votes, to help the others continue without it.
        inbox.add(RawNode::removed);
    }

    /**
     * Call this when a peer says that this member was removed. Only a report from a voter lets this
     * member stop early. After a report from a learner, the voters may still need this member.
     */
    void onRemovalReported(boolean isByVoter) {
        isReportedByPeer = true;
        isReportedByVoter |= isByVoter;
    }

    /** Whether this member has applied its own removal. */
    boolean hasAppliedRemoval() {
        return hasAppliedRemoval;
    }

    /** Whether this member has learned of its removal, and so needs ticks until it stops. */
    boolean knowsOfRemoval() {
        return hasAppliedRemoval || isReportedByPeer;
    }

    /** Stops the member if it is time. */
    void tick(long nowNanos) {
        if (isStopped || !knowsOfRemoval()) {
            return;
        }
        if (!isTimerStarted) {
            isTimerStarted = true;
            timerStartNanos = nowNanos;
        }
        long elapsedNanos = nowNanos - timerStartNanos;
        if (elapsedNanos >= (isReportedByVoter ? STAY_NANOS_MIN : STAY_NANOS_MAX)) {
            isStopped = true;
            stopMember.run();
        }
    }
}
