package dev.plinth.server.clients.fair;

import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.Job;
import dev.plinth.server.fair.Resource;
import java.util.concurrent.CountDownLatch;

/**
 * Gets the scheduler's permission, a <em>turn</em>, to read one piece of a long response. Between
 * the pieces, the response waits for its client, and holds no turn. A response that has begun is
 * never refused: if the scheduler refuses or drops this job, the piece is read without a turn.
 */
final class PieceJob extends Job {
    private final CountDownLatch waitEnded = new CountDownLatch(1);

    /** Blocks until it is this piece's turn. Returns an action that ends the turn. */
    Runnable await(Flow flow, long cost) throws InterruptedException {
        if (requestTurn(flow, Resource.READS, cost, /* isExempt= */ false) == Outcome.QUEUED) {
            try {
                waitEnded.await();
            } catch (InterruptedException e) {
                endTurn(/* isMeasured= */ false);
                throw e;
            }
        }
        return () -> endTurn(/* isMeasured= */ true);
    }

    @Override
    protected void started() {
        waitEnded.countDown();
    }

    @Override
    protected void dropped(boolean isTimeout) {
        waitEnded.countDown();
    }
}
