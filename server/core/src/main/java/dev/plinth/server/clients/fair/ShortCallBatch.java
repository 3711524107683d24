package dev.plinth.server.clients.fair;

import dev.plinth.server.clients.call.Permit;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.Job;
import dev.plinth.server.fair.Resource;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * One scheduler job that stands for a few dozen short calls of a connection, such as gets of single
 * keys. The connection's {@link Flow} adds up the costs of these calls. When they fill a batch,
 * {@link FairCallScheduler} creates this job. Only the call that has filled the batch waits for the
 * job's <i>turn</i>, the scheduler's permission to run.
 *
 * <p>A short call is over before its event loop reads the next one. So under load, short calls
 * queue up in the sockets, where the scheduler cannot see them. This job therefore keeps its turn
 * until the loop has served all of its sockets. The more calls wait there, the longer the scheduler
 * counts this job as running, and so it sees their load.
 */
final class ShortCallBatch extends Job implements Runnable {
    /**
     * Tracks the memory of the call that has filled the batch, and suspends and resumes that call.
     */
    private final Permit permit;

    ShortCallBatch(Permit permit) {
        this.permit = permit;
    }

    /**
     * Asks for the batch's turn, and returns false if the call has to wait. If the scheduler
     * refuses the job, the call goes on anyway, because refusing it would cost as much as serving
     * it.
     */
    boolean startOrWait(Flow flow, long cost, boolean isExempt) {
        // The scheduler's queue may still refer to the call after the call has ended. The pin keeps
        // the call's memory charged meanwhile.
        permit.pin();
        Outcome outcome = requestTurn(flow, Resource.SOCKETS, cost, isExempt);
        if (outcome != Outcome.QUEUED) {
            permit.unpin();
        }
        if (outcome == Outcome.STARTED) {
            endTurnAfterSocketsAreServed();
        } else if (outcome == Outcome.QUEUED) {
            permit.suspend();
        }
        return outcome != Outcome.QUEUED;
    }

    /** Ends the turn once the event loop has served its sockets. */
    private void endTurnAfterSocketsAreServed() {
        try {
            if (permit.call().loop() instanceof ScheduledExecutorService loop) {
                // Unlike a plain task, a scheduled one lets the loop look at its sockets first.
                var _ = loop.schedule(this, 0, TimeUnit.NANOSECONDS);
                return;
            }
        } catch (RejectedExecutionException _) {
            // The loop has stopped.
        }
        endTurn(/* isMeasured= */ false);
    }

    /** Ends the turn. The event loop runs this after it has served its sockets. */
    @Override
    public void run() {
        endTurn(/* isMeasured= */ true);
    }

    @Override
    protected void started() {
        permit.resumeLater();
        permit.unpin();
        endTurnAfterSocketsAreServed();
    }

    @Override
    protected void dropped(boolean isTimeout) {
        // As after a refusal, the call goes on without a turn.
        permit.resumeLater();
        permit.unpin();
    }
}
