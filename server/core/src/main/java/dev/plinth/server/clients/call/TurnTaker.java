package dev.plinth.server.clients.call;

import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.fair.Lane;
import dev.plinth.server.fair.Party;
import dev.plinth.server.fair.Ticket;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import org.jspecify.annotations.Nullable;

/**
 * A call that may have to wait for its turn. It is its own ticket. A wait ends on the call's loop,
 * and not at all if the call has ended before.
 */
public abstract class TurnTaker extends Ticket implements Call.Listener {
    protected final Call call;
    private volatile boolean isOver;
    private volatile boolean isHeld;
    private volatile @Nullable Runnable endTokenWait;

    protected TurnTaker(Call call) {
        this.call = call;
    }

    public final Call call() {
        return call;
    }

    /** Enters the scheduler. Returns false if the call waits or was refused. */
    public final boolean takeTurn(Party party, Lane lane, long cost, boolean isVital) {
        Entry entry = enter(party, lane, cost, isVital);
        if (isOver) {
            // Its end may have come too early to take the ticket back.
            leave(/* isMeasured= */ false);
        } else if (entry == Entry.REFUSED) {
            refuse(RefusedException.of(EtcdError.TOO_MANY_REQUESTS));
        } else if (entry == Entry.WAITING) {
            isHeld = true;
        }
        return entry == Entry.STARTED;
    }

    /** Call this before a wait that {@link #release} ends. */
    public final void hold() {
        isHeld = true;
    }

    /** Ends a wait. Any thread. */
    public final void release() {
        call.later(() -> {
            if (!isOver) {
                isHeld = false;
                turnCame();
            }
        });
    }

    /** Whether the call may still be waiting. */
    protected final boolean isHeld() {
        return isHeld;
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
    protected abstract void turnCame();

    public void refuse(RefusedException reason) {
        call.close(ErrorMapping.status(reason));
    }

    @Override
    protected final void started() {
        release();
    }

    @Override
    protected final void dropped(boolean isLate) {
        EtcdError error = isLate ? EtcdError.TIMEOUT : EtcdError.STOPPED;
        call.later(() -> refuse(RefusedException.of(error)));
    }

    /** Whether the work goes on after the call's end, and then gives the ticket back itself. */
    protected boolean outlastsCall() {
        return false;
    }

    @Override
    public void ended() {
        isOver = true;
        if (!outlastsCall()) {
            leave(/* isMeasured= */ false);
        }
        Runnable task = endTokenWait;
        if (task != null) {
            task.run();
        }
    }
}
