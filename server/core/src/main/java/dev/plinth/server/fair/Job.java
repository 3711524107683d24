package dev.plinth.server.fair;

import org.jspecify.annotations.Nullable;

/**
 * A piece of work that asks the {@link Scheduler} for a <i>turn</i>, which is the permission to run
 * on a {@link Resource}. Turns are shared fairly among <i>flows</i>: keyspaces, users and
 * connections. The objects that wait, such as a call's permit, extend this class, so that
 * scheduling them allocates nothing. A job whose turn has ended may ask for another one. Any thread
 * may call its methods.
 */
public abstract class Job {
    /** The result of {@link #requestTurn}. */
    public enum Outcome {
        /** The work may go on, and must {@link #endTurn} afterwards. */
        STARTED,
        /**
         * The job waits. A call of {@link #started} or {@link #dropped} follows, unless {@link
         * #endTurn} comes first.
         */
        QUEUED,
        /**
         * The job does not run: the queue is full and its flow has more than its share of the
         * waiting jobs, or its keyspace has closed.
         */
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

    /**
     * A start is <i>light</i> if the resource is almost idle. After a light start, this is the
     * total cost of the jobs that were running then, including this one. Otherwise it is 0. The
     * {@link ConcurrencyLimit} learns from light starts how long a call takes with nothing ahead of
     * it.
     */
    long lightStartCost;

    // Its neighbours among the running writes.
    @Nullable Job older;
    @Nullable Job newer;

    /**
     * Asks the scheduler for a turn.
     *
     * @param connection the flow of the connection on which the work has arrived
     * @param cost the estimated cost in the units of {@link Costs}; must be positive
     * @param isExempt whether the job may skip the queue. Only a few calls of each user may do that
     *     at a time
     */
    public final Outcome requestTurn(
            Flow connection, Resource resource, long cost, boolean isExempt) {
        return connection.scheduler.requestTurn(this, connection, resource, cost, isExempt);
    }

    /**
     * Declares that the request has yet to arrive from the client. Call this before {@link
     * #requestTurn}. The client may freeze, so the scheduler ends such a turn unless {@link
     * #tryKeepTurn} follows soon after its start.
     */
    public final void markRequestPending() {
        isRequestPending = true;
    }

    /**
     * Stops running or waiting. Does nothing if the job does neither.
     *
     * @param isMeasured whether the concurrency limit may learn from the job's duration; true only
     *     if the work is done, and its time depended only on the server
     */
    public final void endTurn(boolean isMeasured) {
        FlowState own = flowState;
        if (own != null) {
            own.flow.scheduler.endTurn(this, isMeasured);
        }
    }

    /**
     * Keeps the turn that the job took before its request arrived, now that the real cost is known.
     * Returns false if the job has no turn. If it is still waiting, or the real cost is more than
     * twice the announced one, this ends the turn and returns false too.
     */
    public final boolean tryKeepTurn(long realCost) {
        FlowState own = flowState;
        return own != null && own.flow.scheduler.tryKeepTurn(this, realCost);
    }

    /**
     * Called when a queued job gets its turn. Runs on any thread, without a lock, and must neither
     * block nor throw.
     */
    protected abstract void started();

    /**
     * Called when a queued job is removed from the queue without getting a turn. Runs on any
     * thread, without a lock, and must neither block nor throw.
     *
     * @param isTimeout whether it has waited for too long; otherwise, its keyspace has closed
     */
    protected abstract void dropped(boolean isTimeout);
}
