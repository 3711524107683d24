package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The memory of one long watch response, from before it is copied until its client has read it. If
 * there is room, it is charged to the budget's <i>backlog</i>, which is the memory for data that
 * waits for slow clients, so that events do not wait behind lists. Otherwise it waits for a {@link
 * Reservation}, like the response of a range. Any thread.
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
     * Asks for the memory, without blocking. {@link #isWaiting} then says whether it is still to
     * come.
     *
     * @param afterWait runs when a wait is over, possibly within this call; must not take long
     */
    public static WatchResponseMemory of(MemoryBudget memory, long bytes, Runnable afterWait) {
        WatchResponseMemory response = new WatchResponseMemory(memory);
        response.ask(bytes, afterWait);
        return response;
    }

    private WatchResponseMemory(MemoryBudget memory) {
        this.memory = memory;
        this.reservation = new Reservation(memory, Use.READS);
    }

    private void ask(long bytes, Runnable afterWait) {
        if (bytes <= BACKLOG_BYTES_MAX && memory.tryChargeBacklog(Use.WATCHES, bytes)) {
            backlogBytes.set(bytes);
        } else if (!reservation.tryAcquire(bytes)) {
            isWaiting = true;
            reservation.await(
                    bytes,
                    () -> endWait(/* why= */ null, afterWait),
                    why -> endWait(why, afterWait));
        }
    }

    private void endWait(@Nullable RefusedException why, Runnable afterWait) {
        refusal = why;
        isWaiting = false;
        afterWait.run();
    }

    /**
     * Call this when the response is sent on {@code call}. If it holds a reservation, the budget
     * may then end that call when its client stops reading while others wait.
     */
    public void sentOn(Call call) {
        if (reservation.heldBytes() > 0) {
            reservation.dependsOn(call);
        }
    }

    public boolean isWaiting() {
        return isWaiting;
    }

    /**
     * Why the memory was refused; null if it is held. Valid only while {@link #isWaiting} is false.
     */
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
