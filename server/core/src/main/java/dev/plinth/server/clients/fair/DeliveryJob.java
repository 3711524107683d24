package dev.plinth.server.clients.fair;

import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.Job;
import dev.plinth.server.fair.Resource;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Runs the sending task of one watch stream on the delivery pool, once the scheduler gives the
 * stream a turn. It handles one task at a time. The task must not wait for its client, and must
 * call {@link #endTurn} before {@link #execute} gets the next task.
 */
public final class DeliveryJob extends Job {
    private final Executor pool;
    private @Nullable Flow flow;
    private Runnable task = () -> {};

    /**
     * @param flow null if calls are not scheduled
     */
    public DeliveryJob(Executor pool, @Nullable Flow flow) {
        this.pool = pool;
        this.flow = flow;
    }

    /**
     * Runs a task on the pool when it is the stream's turn. Quick enough for the apply loop.
     *
     * @param bytes the size of the events that the task will send; with 0, it needs no turn
     */
    public void execute(Runnable sendTask, long bytes) {
        task = sendTask;
        if (flow != null && bytes > 0) {
            // The scheduler removes the flows of idle users, and a stream may be idle for long.
            flow = flow.recreateIfRemoved();
            long cost = Costs.SHORT_CALL + Costs.ofSent(bytes);
            if (requestTurn(flow, Resource.DELIVERIES, cost, /* isExempt= */ false)
                    == Outcome.QUEUED) {
                return;
            }
        }
        started();
    }

    @Override
    protected void started() {
        try {
            pool.execute(task);
        } catch (RejectedExecutionException _) {
            // The keyspace is stopping. That ends its streams, and removes its jobs from the
            // scheduler.
        }
    }

    @Override
    protected void dropped(boolean isTimeout) {
        // The stream got no turn. Run the task anyway, so that its events are not held up for ever.
        started();
    }
}
