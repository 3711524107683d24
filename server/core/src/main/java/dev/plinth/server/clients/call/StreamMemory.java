package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/**
 * Reserves memory in the {@link MemoryBudget} for the unsent messages of a server stream, such as a
 * snapshot or a streamed range. A call has at most one such object. If its client stops reading
 * while others wait for memory, the call is ended. Only the thread that sends may use it.
 */
public final class StreamMemory implements AutoCloseable {
    private final Reservation reservation;
    private final CompletableFuture<?> callEnded;

    /** The latest wait of {@link #reserve}. The end of the call completes it with false. */
    private volatile CompletableFuture<Boolean> granted = new CompletableFuture<>();

    public StreamMemory(MemoryBudget memory, StreamSender sender) {
        this.reservation = new Reservation(memory, MemoryBudget.Use.READS);
        this.callEnded = sender.whenCallEnds();
        // Let the budget end the call if its client stops reading while others wait.
        reservation.holdUntilRead(sender.call());
        var _ = callEnded.thenRun(() -> granted.complete(false));
    }

    /**
     * Tries to change the reservation to exactly {@code bytes}. Returns false, and keeps the
     * reservation as it is, if there is no room. A stream that already holds some memory goes ahead
     * of the waiting calls.
     */
    public boolean tryReserve(long bytes) {
        reservation.shrinkTo(bytes);
        return holdsAny() ? reservation.tryGrowTo(bytes) : reservation.tryAcquire(bytes);
    }

    public boolean holdsAny() {
        return reservation.heldBytes() > 0;
    }

    /** Blocks until this much is held. Returns false if the call has ended first. */
    public boolean reserve(long bytes) throws RefusedException, InterruptedException {
        if (tryReserve(bytes)) {
            return true;
        }
        release();
        CompletableFuture<Boolean> wait = new CompletableFuture<>();
        granted = wait;
        if (callEnded.isDone()) {
            return false;
        }
        reservation.await(bytes, () -> wait.complete(true), wait::completeExceptionally);
        try {
            return wait.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RefusedException refused) {
                throw refused;
            }
            throw new IllegalStateException(e);
        }
    }

    /** Gives back the memory of messages that the client has taken. */
    public void release() {
        reservation.shrinkTo(0);
    }

    /**
     * Arranges that all memory is given back when the call ends. Until then, the last message may
     * still wait for the client.
     */
    @Override
    public void close() {
        var _ = callEnded.thenRun(reservation::close);
    }
}
