package dev.plinth.server.clients.fair;

import dev.plinth.server.clients.call.TurnTaker;
import dev.plinth.server.fair.Lane;
import dev.plinth.server.fair.Party;
import dev.plinth.server.fair.Ticket;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * The ticket for a few dozen short calls, which the last of them waits for. Such calls are over
 * before their event loop reads the next ones, so they queue unseen in the sockets. A toll runs
 * until the loop has been through all of its sockets, and so makes that queue visible.
 */
final class Toll extends Ticket implements Runnable {
    private final TurnTaker call;

    Toll(TurnTaker call) {
        this.call = call;
    }

    /** Returns false if the call waits. Refusing it would cost as much as serving it. */
    boolean pay(Party party, long cost, boolean isVital) {
        call.pin();
        Entry entry = enter(party, Lane.SOCKETS, cost, isVital);
        if (entry != Entry.WAITING) {
            call.unpin();
        }
        if (entry == Entry.STARTED) {
            leaveAfterRound();
        } else if (entry == Entry.WAITING) {
            call.hold();
        }
        return entry != Entry.WAITING;
    }

    private void leaveAfterRound() {
        try {
            if (call.call().loop() instanceof ScheduledExecutorService loop) {
                // Unlike a plain task, a scheduled one lets the loop look at its sockets first.
                var _ = loop.schedule(this, 0, TimeUnit.NANOSECONDS);
                return;
            }
        } catch (RejectedExecutionException _) {
            // The loop has stopped.
        }
        leave(/* isMeasured= */ false);
    }

    @Override
    public void run() {
        leave(/* isMeasured= */ true);
    }

    @Override
    protected void started() {
        call.release();
        call.unpin();
        leaveAfterRound();
    }

    @Override
    protected void dropped(boolean isLate) {
        call.release();
        call.unpin();
    }
}
