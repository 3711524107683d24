package dev.plinth.server.fair;

import org.jspecify.annotations.Nullable;

/**
 * A piece of work in a {@link Scheduler}. Calls extend this, so that scheduling them allocates
 * nothing. A ticket that has left may enter again. Any thread.
 */
public abstract class Ticket {
    /** The result of {@link #enter}. */
    public enum Entry {
        /** The work may go on, and must {@link #leave} afterwards. */
        STARTED,
        /** {@link #started} or {@link #dropped} follows, unless the ticket leaves before. */
        WAITING,
        /** Too many wait, and its party has more than its share of them. */
        REFUSED
    }

    /** Null while the ticket is outside. Written with the scheduler's lock held. */
    volatile @Nullable Account account;

    // Guarded by the scheduler's lock.
    boolean isWaiting;
    boolean hasSkipped;
    boolean isEarly;
    long cost;

    /** When it began to wait, or to run. */
    long sinceNanos;

    /** What ran in its lane at its start, if that was hardly anything; otherwise 0. */
    long lightLoad;

    // Its neighbours among the running writes.
    @Nullable Ticket older;
    @Nullable Ticket newer;

    /**
     * Asks to start.
     *
     * @param connection a party of the lowest level
     * @param cost see {@link Costs}; positive
     * @param isVital whether it skips the queue, which a few calls of each user may do at a time
     */
    public final Entry enter(Party connection, Lane lane, long cost, boolean isVital) {
        return connection.scheduler.enter(this, connection, lane, cost, isVital);
    }

    /**
     * Call this before {@link #enter} if the request has yet to arrive. Its client may freeze, so
     * the ticket leaves by itself unless {@link #goesOnAt} follows soon after its start.
     */
    public final void comesEarly() {
        isEarly = true;
    }

    /**
     * Stops running or waiting. Does nothing if the ticket is outside.
     *
     * @param isMeasured whether the work is done, and its time depended only on the server
     */
    public final void leave(boolean isMeasured) {
        Account own = account;
        if (own != null) {
            own.party.scheduler.leave(this, isMeasured);
        }
    }

    /**
     * Lets a ticket that has run while its request arrived go on with the real work. Returns false
     * if it is outside, or has left because that work costs far more than was announced.
     */
    public final boolean goesOnAt(long realCost) {
        Account own = account;
        return own != null && own.party.scheduler.goesOnAt(this, realCost);
    }

    /** The wait is over. Runs on any thread, without a lock, and must neither block nor throw. */
    protected abstract void started();

    /**
     * The ticket is outside again, and has not started. The same rules hold.
     *
     * @param isLate whether it has waited for too long; otherwise, its keyspace has closed
     */
    protected abstract void dropped(boolean isLate);
}
