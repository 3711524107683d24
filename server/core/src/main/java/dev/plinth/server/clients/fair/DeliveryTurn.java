package dev.plinth.server.clients.fair;

import dev.plinth.server.fair.Costs;
import dev.plinth.server.fair.Lane;
import dev.plinth.server.fair.Party;
import dev.plinth.server.fair.Ticket;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * A watch stream's way to the threads that send events, for one task at a time. The task must not
 * wait for its client, and must {@link #leave} before the next one is added.
 */
public final class DeliveryTurn extends Ticket {
    private final Executor pool;
    private @Nullable Party party;
    private Runnable task = () -> {};

    /**
     * @param party null if calls are not scheduled
     */
    public DeliveryTurn(Executor pool, @Nullable Party party) {
        this.pool = pool;
        this.party = party;
    }

    /**
     * Runs a task on the pool when it is the stream's turn. Quick enough for the apply loop.
     *
     * @param bytes of the events that it will send; without any, it needs no turn
     */
    public void execute(Runnable sending, long bytes) {
        task = sending;
        if (party != null && bytes > 0) {
            party = party.renewed();
            long cost = Costs.SHORT_CALL + Costs.ofSent(bytes);
            if (enter(party, Lane.DELIVERIES, cost, /* isVital= */ false) == Entry.WAITING) {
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
            // The keyspace is stopping. That ends its streams, and writes its tickets off.
        }
    }

    @Override
    protected void dropped(boolean isLate) {
        started();
    }
}
