package dev.plinth.server.clients.call;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/**
 * Reserves memory in the {@link MemoryBudget} for the unsent messages of a server stream, such as a
 * snapshot or a streamed range. A call has at most one such object. If its client stops reading
 * while others wait for memory, the call is ended. For the thread that sends.
 */
public final class StreamMemory implements AutoCloseable {
    private final Reservation held;
    private final CompletableFuture<?> end;
    private volatile CompletableFuture<Boolean> granted = new CompletableFuture<>();

    public StreamMemory(MemoryBudget memory, StreamSender sender) {
        this.held = new Reservation(memory, MemoryBudget.Use.READS);
        this.end = sender.end();
        held.dependsOn(sender.call());
        var _ = end.thenRun(() -> granted.complete(false));
    }

    /**
     * Holds exactly this much, or returns false and keeps what it has. A stream that holds some
     * memory already goes ahead of the waiting calls.
     */
    public boolean tryReserve(long bytes) {
        held.shrinkTo(bytes);
        return holdsAny() ? held.tryGrowTo(bytes) : held.tryAcquire(bytes);
    }

    public boolean holdsAny() {
        return held.heldBytes() > 0;
    }

    /** Blocks until this much is held. Returns false if the call has ended first. */
    public boolean reserve(long bytes) throws RefusedException, InterruptedException {
        if (tryReserve(bytes)) {
            return true;
        }
        release();
        CompletableFuture<Boolean> wait = new CompletableFuture<>();
        granted = wait;
        if (end.isDone()) {
            return false;
        }
        held.await(bytes, () -> wait.complete(true), wait::completeExceptionally);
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
        held.shrinkTo(0);
    }

    /** Gives everything back when the call has ended, because the last message may still wait. */
    @Override
    public void close() {
        var _ = end.thenRun(held::close);
    }
}
