package dev.plinth.server.clients.call;

import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.Job;
import dev.plinth.server.fair.Resource;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import org.jspecify.annotations.Nullable;

/**
 * A call that may have to wait for its turn. It is its own job. A wait ends on the call's loop, and
 * not at all if the call has ended before.
 */
public abstract class TurnTaker extends Job implements Call.Listener {
    protected final Call call;
    private volatile boolean isOver;
    private volatile boolean isSuspended;
    private volatile @Nullable Runnable endTokenWait;

    protected TurnTaker(Call call) {
        this.call = call;
    }

    public final Call call() {
        return call;
    }

    /** Asks the scheduler for a turn. Returns false if the call waits or was refused. */
    public final boolean takeTurnOrWait(Flow flow, Resource resource, long cost, boolean isExempt) {
        Outcome outcome = requestTurn(flow, resource, cost, isExempt);
        if (isOver) {
            // Its end may have come too early to take the job back.
            endTurn(/* isMeasured= */ false);
        } else if (outcome == Outcome.REFUSED) {
            refuse(RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
        } else if (outcome == Outcome.QUEUED) {
            isSuspended = true;
        }
        return outcome == Outcome.STARTED;
    }

    /** Call this before a wait that {@link #resumeLater} ends. */
    public final void suspend() {
        isSuspended = true;
    }

    /** Ends a wait. Any thread. */
    public final void resumeLater() {
        call.later(() -> {
            if (!isOver) {
                isSuspended = false;
                resumeAfterWait();
            }
        });
    }

    /** Whether the call may still be waiting. */
    protected final boolean isSuspended() {
        return isSuspended;
    }

    /** Runs a task at the end of the call, or now if that is over. It may run twice. */
    final void endsTokenWaitWith(Runnable task) {
        endTokenWait = task;
        if (isOver) {
            task.run();
        }
    }

    /** Call this before a queue gets the call; see {@link PinnedCall}. */
    public void pin() {}

    /** Call this once for each {@link #pin}, after any pin for the next wait. */
    public void unpin() {}

    /** Goes on after a wait. */
    protected abstract void resumeAfterWait();

    public void refuse(RefusedException reason) {
        call.close(ErrorMapping.status(reason));
    }

    @Override
    protected final void started() {
        resumeLater();
    }

    @Override
    protected final void dropped(boolean isTimeout) {
        EtcdError error = isTimeout ? EtcdError.TIMEOUT : EtcdError.STOPPED;
        call.later(() -> refuse(RefusedException.of(error)));
    }

    /** Whether the work goes on after the call's end, and then gives the job back itself. */
    protected boolean outlastsCall() {
        return false;
    }

    @Override
    public void ended() {
        isOver = true;
        if (!outlastsCall()) {
            endTurn(/* isMeasured= */ false);
        }
        Runnable task = endTokenWait;
        if (task != null) {
            task.run();
        }
    }
}
