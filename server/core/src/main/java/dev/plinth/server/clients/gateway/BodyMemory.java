package dev.plinth.server.clients.gateway;

import dev.plinth.server.clients.budget.ArrivingRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The memory for a body with a single request. Like a request over gRPC, it waits for that after
 * its first bytes. Belongs to the connection's event loop.
 */
final class BodyMemory {
    /** The text is in a buffer that grows by doubling, and later in the decoded request. */
    private static final int COPIES = 2;

    /** A body without a length costs nothing up to this size, and then as much as the longest. */
    private static final int UNDECLARED_BYTES_FREE = 16 << 10;

    private final MemoryBudget memory;
    private final Executor loop;
    private final long freeBytes;
    private final int chargeBytes;
    private @Nullable ArrivingRequest request;
    private volatile long receivedBytes;
    private boolean isWaiting;
    private volatile boolean isRefused;

    /**
     * @param declaredBytes the length of the body according to its headers; -1 if they do not tell
     * @param documentBytesMax more is never kept
     */
    BodyMemory(MemoryBudget memory, Executor loop, long declaredBytes, int documentBytesMax) {
        this.memory = memory;
        this.loop = loop;
        long bytes = declaredBytes < 0 ? documentBytesMax : declaredBytes;
        // A limit that is only an assumption must not get the request refused.
        long bytesMax = declaredBytes < 0 ? memory.limitBytes() / 8 : Integer.MAX_VALUE;
        this.chargeBytes =
                (int)
                        Math.min(
                                COPIES * Math.min(bytes, documentBytesMax),
                                Math.min(bytesMax, Integer.MAX_VALUE));
        if (!memory.isBounded() || bytes <= ArrivingRequest.SMALL_BYTES) {
            this.freeBytes = Long.MAX_VALUE;
        } else {
            this.freeBytes = declaredBytes < 0 ? UNDECLARED_BYTES_FREE : 0;
        }
    }

    /** What the call does when it has waited. Runs on the event loop, never within another call. */
    record Outcome(Runnable admitted, Consumer<Status> refused) {}

    /**
     * Counts a part of the body.
     *
     * @param connectionBytes see {@link HttpResponder#connectionBytes}
     */
    @SuppressWarnings("NonAtomicVolatileUpdate") // one writer
    void received(int bytes, @Nullable LongSupplier connectionBytes, Outcome outcome) {
        receivedBytes += bytes;
        if (request != null) {
            request.received(bytes);
        } else if (receivedBytes > freeBytes) {
            ArrivingRequest begun =
                    new ArrivingRequest(
                            memory,
                            new ArrivingRequest.Owner() {
                                @Override
                                public void admitted() {
                                    endWait(outcome.admitted());
                                }

                                @Override
                                public void refuse(RefusedException reason) {
                                    isRefused = true;
                                    endWait(() ->
                                            outcome.refused().accept(ErrorMapping.status(reason)));
                                }
                            });
            request = begun;
            LongSupplier progress = connectionBytes == null ? () -> receivedBytes : connectionBytes;

            isWaiting = !begun.admits(chargeBytes, progress);
            begun.received(receivedBytes);
        }
    }

    private void endWait(Runnable next) {
        try {
            loop.execute(() -> {
                isWaiting = false;
                next.run();
            });
        } catch (RejectedExecutionException _) {
            // The event loop has stopped, and has closed its connections.
        }
    }

    /** A refused request waits for its error, so that it cannot be carried out before. */
    boolean isWaiting() {
        return isWaiting || isRefused;
    }

    /** Call this when the body is complete and does not wait. */
    void arrived() {
        if (request != null) {
            request.arrived();
        }
    }

    /** Gives the memory back, or stops waiting for it. */
    void release() {
        if (request != null) {
            request.end();
        }
    }
}
