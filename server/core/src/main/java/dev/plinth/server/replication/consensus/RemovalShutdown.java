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
 * <p>Every member stays for at least a second, like in etcd, so that its clients get their
 * responses. No member stays longer than a minute, because the others may never come back.
 *
 * <p>Only the raft loop uses this, except for {@link #begin}.
 */
final class RemovalShutdown {
    static final long STAY_NANOS_MIN = 1_000_000_000L;
    static final long STAY_NANOS_MAX = 60_000_000_000L;

    private final RaftInbox inbox;
    private final Runnable leave;
    private volatile boolean isRemoved;

    /** Whether any peer has said that this member was removed. */
    private boolean isTold;

    /** Whether a voter has said so, which means that the others no longer need this member. */
    private boolean isReleased;

    private boolean isCounting;
    private long removedNanos;
    private boolean isGone;

    /**
     * Creates the shutdown, which does nothing until {@link #begin} or {@link #told}.
     *
     * @param leave stops the member
     */
    RemovalShutdown(RaftInbox inbox, Runnable leave) {
        this.inbox = inbox;
        this.leave = leave;
    }

    /** Call this when this member has applied its own removal. Any thread. */
    void begin() {
        isRemoved = true;
        // From now on, this member only votes, to help the others continue without it.
        inbox.add(RawNode::removed);
    }

    /**
     * Call this when a peer says that this member was removed. Only a voter's word lets it stop
     * early, because the voters may still need it after a learner has said so.
     */
    void told(boolean isByVoter) {
        isTold = true;
        isReleased |= isByVoter;
    }

    /** Whether this member has applied its own removal. */
    boolean isBegun() {
        return isRemoved;
    }

    /** Whether this member has learned of its removal, and so needs ticks until it stops. */
    boolean isUnderWay() {
        return isRemoved || isTold;
    }

    /** Stops the member if it is time. */
    void tick(long nowNanos) {
        if (isGone || !isUnderWay()) {
            return;
        }
        if (!isCounting) {
            isCounting = true;
            removedNanos = nowNanos;
        }
        long stayed = nowNanos - removedNanos;
        if (stayed >= (isReleased ? STAY_NANOS_MIN : STAY_NANOS_MAX)) {
            isGone = true;
            leave.run();
        }
    }
}
