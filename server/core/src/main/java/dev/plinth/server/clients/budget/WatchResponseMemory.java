package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Accounts for the memory of one long watch response, from before the response is copied until its
 * client has read it. Thread-safe.
 *
 * <p>The budget's <i>backlog</i> is the memory for data that waits for slow clients. If the backlog
 * has room, the response is charged to it, so that events do not wait behind large ranges.
 * Otherwise the response waits for a {@link Reservation}, as a range's response does.
 */
public final class WatchResponseMemory implements AutoCloseable {
    /**
     * A longer response never counts as backlog. Concurrent charges can exceed the backlog's limit,
     * which is harmless only for small amounts.
     */
    private static final long BACKLOG_RESPONSE_BYTES_MAX = 8L << 20;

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
    public static WatchResponseMemory request(MemoryBudget memory, long bytes, Runnable afterWait) {
        WatchResponseMemory response = new WatchResponseMemory(memory);
        response.ask(bytes, afterWait);
        return response;
    }

    private WatchResponseMemory(MemoryBudget memory) {
        this.memory = memory;
        this.reservation = new Reservation(memory, Use.READS);
    }

    private void ask(long bytes, Runnable afterWait) {
        if (bytes <= BACKLOG_RESPONSE_BYTES_MAX && memory.backlog().tryCharge(Use.WATCHES, bytes)) {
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
     * Call this when the response is sent on {@code call}. If the response holds a reservation and
     * the client stops reading, the budget may then end that call to free memory for waiting calls.
     */
    public void sentOn(Call call) {
        if (reservation.heldBytes() > 0) {
            reservation.holdUntilRead(call);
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
        memory.backlog().release(Use.WATCHES, backlogBytes.getAndSet(0));
        reservation.close();
    }
}
