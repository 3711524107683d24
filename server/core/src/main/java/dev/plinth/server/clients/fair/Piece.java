package dev.plinth.server.clients.fair;

import dev.plinth.server.fair.Lane;
import dev.plinth.server.fair.Party;
import dev.plinth.server.fair.Ticket;
import java.util.concurrent.CountDownLatch;

/**
 * The ticket for one part of a long response. No ticket runs between the parts, where the client
 * sets the pace. A response that has begun is never refused.
 */
final class Piece extends Ticket {
    private final CountDownLatch turn = new CountDownLatch(1);

    /** Blocks until it is this part's turn. Returns what ends that. */
    Runnable await(Party party, long cost) throws InterruptedException {
        if (enter(party, Lane.READS, cost, /* isVital= */ false) == Entry.WAITING) {
            try {
                turn.await();
            } catch (InterruptedException e) {
                leave(/* isMeasured= */ false);
                throw e;
            }
        }
        return () -> leave(/* isMeasured= */ true);
    }

    @Override
    protected void started() {
        turn.countDown();
    }

    @Override
    protected void dropped(boolean isLate) {
        turn.countDown();
    }
}
