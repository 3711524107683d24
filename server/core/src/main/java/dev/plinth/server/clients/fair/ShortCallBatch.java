package dev.plinth.server.clients.fair;

import dev.plinth.server.clients.call.Permit;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.Job;
import dev.plinth.server.fair.Resource;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * The job for a few dozen short calls, which the last of them waits for. Such calls are over before
 * their event loop reads the next ones, so they queue unseen in the sockets. A batch runs until the
 * loop has been through all of its sockets, and so makes that queue visible.
 */
final class ShortCallBatch extends Job implements Runnable {
    private final Permit permit;

    ShortCallBatch(Permit permit) {
        this.permit = permit;
    }

    /** Returns false if the call waits. Refusing it would cost as much as serving it. */
    boolean startOrWait(Flow flow, long cost, boolean isExempt) {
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
        permit.resumeLater();
        permit.unpin();
    }
}
