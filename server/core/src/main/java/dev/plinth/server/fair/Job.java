package dev.plinth.server.fair;

import org.jspecify.annotations.Nullable;

/**
 * A piece of work in a {@link Scheduler}. What waits extends this, so that scheduling it allocates
 * nothing. A job whose turn has ended may ask for another one. Any thread.
 */
public abstract class Job {
    /** The result of {@link #requestTurn}. */
    public enum Outcome {
        /** The work may go on, and must {@link #endTurn} afterwards. */
        STARTED,
        /** {@link #started} or {@link #dropped} follows, unless {@link #endTurn} comes first. */
        QUEUED,
        /** Too many wait, and its flow has more than its share of them. */
        REFUSED
    }

    /** Null unless the job runs or waits. Written with the scheduler's lock held. */
    volatile @Nullable FlowState flowState;

    // Guarded by the scheduler's lock.
    boolean isWaiting;
    boolean isExempt;
    boolean isRequestPending;
    long cost;

    /** When it began to wait, or to run. */
    long sinceNanos;

    /** What ran on its resource at its start, if that was hardly anything; otherwise 0. */
    long lightLoad;

    // Its neighbours among the running writes.
    @Nullable Job older;
    @Nullable Job newer;

    /**
     * Asks to start.
     *
     * @param connection a flow of the lowest level
     * @param cost see {@link Costs}; positive
     * @param isExempt whether it skips the queue, which a few calls of each user may do at a time
     */
    public final Outcome requestTurn(
            Flow connection, Resource resource, long cost, boolean isExempt) {
        return connection.scheduler.requestTurn(this, connection, resource, cost, isExempt);
    }

    /**
     * Call this before {@link #requestTurn} if the request has yet to arrive. Its client may
     * freeze, so the turn ends by itself unless {@link #tryKeepTurn} follows soon after its start.
     */
    public final void markRequestPending() {
        isRequestPending = true;
    }

    /**
     * Stops running or waiting. Does nothing if the job does neither.
     *
     * @param isMeasured whether the work is done, and its time depended only on the server
     */
    public final void endTurn(boolean isMeasured) {
        FlowState own = flowState;
        if (own != null) {
            own.flow.scheduler.endTurn(this, isMeasured);
        }
    }

    /**
     * Lets a job that has run while its request arrived go on with the real work. Returns false if
     * it has no turn, or has lost it because that work costs far more than was announced.
     */
    public final boolean tryKeepTurn(long realCost) {
        FlowState own = flowState;
        return own != null && own.flow.scheduler.tryKeepTurn(this, realCost);
    }

    /** The wait is over. Runs on any thread, without a lock, and must neither block nor throw. */
    protected abstract void started();

    /**
     * The job no longer waits, and has not started. The same rules hold.
     *
     * @param isTimeout whether it has waited for too long; otherwise, its keyspace has closed
     */
    protected abstract void dropped(boolean isTimeout);
}
