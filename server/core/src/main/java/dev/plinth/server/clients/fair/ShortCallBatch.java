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
 * keys. Only the last of those calls waits for it. A short call is over before its event loop reads
 * the next one, so a backlog of them waits in the sockets, where the scheduler cannot see it. This
 * job therefore runs until the loop has been through all of its sockets, and its duration shows
 * that backlog.
 */
final class ShortCallBatch extends Job implements Runnable {
    /** The permit of the call that has filled the batch. */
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
        // The scheduler's queue may keep the call in memory after it has ended, so it must stay
        // charged.
        permit.pin();
        Outcome outcome = requestTurn(flow, Resource.SOCKETS, cost, isExempt);
        if (outcome != Outcome.QUEUED) {
            permit.unpin();
        }
        if (outcome == Outcome.STARTED) {
            endTurnAfterRound();
        } else if (outcome == Outcome.QUEUED) {
            permit.suspend();
        }
        return outcome != Outcome.QUEUED;
    }

    /** Ends the turn once the event loop has served its sockets. */
    private void endTurnAfterRound() {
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
        endTurnAfterRound();
    }

    @Override
    protected void dropped(boolean isTimeout) {
        // As after a refusal, the call goes on without a turn.
        permit.resumeLater();
        permit.unpin();
    }
}
