package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The memory of one long watch response, from before it is copied until its client has read it. It
 * counts as backlog if there is room, so that events do not wait behind lists. Otherwise it waits
 * like the response of a range. Any thread.
 */
public final class WatchResponseMemory implements AutoCloseable {
    /**
     * A longer response never counts as backlog. Concurrent charges can exceed the backlog's limit,
     * which is harmless only for small amounts.
     */
    private static final long BACKLOG_BYTES_MAX = 8L << 20;

    private final MemoryBudget memory;
    private final Reservation reservation;
    private final AtomicLong backlogBytes = new AtomicLong();
    private volatile boolean isWaiting;
    private volatile @Nullable RefusedException refusal;

    /**
     * Asks for the memory.
     *
     * @param waited runs when a wait is over, possibly within this call; must not take long
     */
    public static WatchResponseMemory of(MemoryBudget memory, long bytes, Runnable waited) {
        WatchResponseMemory response = new WatchResponseMemory(memory);
        response.ask(bytes, waited);
        return response;
    }

    private WatchResponseMemory(MemoryBudget memory) {
        this.memory = memory;
        this.reservation = new Reservation(memory, Use.READS);
    }

    private void ask(long bytes, Runnable waited) {
        if (bytes <= BACKLOG_BYTES_MAX && memory.tryChargeBacklog(Use.WATCHES, bytes)) {
            backlogBytes.set(bytes);
        } else if (!reservation.tryAcquire(bytes)) {
            isWaiting = true;
            reservation.await(bytes, () -> endWait(null, waited), why -> endWait(why, waited));
        }
    }

    private void endWait(@Nullable RefusedException why, Runnable waited) {
        refusal = why;
        isWaiting = false;
        waited.run();
    }

    /** Call this when the response is sent; see {@link Reservation#dependsOn}. */
    public void sentOn(Call call) {
        if (reservation.heldBytes() > 0) {
            reservation.dependsOn(call);
        }
    }

    public boolean isWaiting() {
        return isWaiting;
    }

    /** Why the memory will never come; null if it is held. Ask when the wait is over. */
    public @Nullable RefusedException refusal() {
        return refusal;
    }

    /** Gives the memory back, or stops waiting. May run the callbacks of other calls that wait. */
    @Override
    public void close() {
        memory.releaseBacklog(Use.WATCHES, backlogBytes.getAndSet(0));
        reservation.close();
    }
}
